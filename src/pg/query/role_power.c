/*
 * role_power.c
 *	  Classifies a role by whether it is, or can become, a superuser.
 */
#include "postgres.h"

#include "access/transam.h"
#include "catalog/pg_authid.h"
#include "utils/snapmgr.h"
#include "utils/syscache.h"

#include "query/catalog.h"
#include "query/role_power.h"
#include "server/callbacks.h"

/* Cache of the last result. It is invalidated when any role of the server changes. */
static Oid last_role = InvalidOid;
static RpPower last_power;
static uint64 role_changes = 0;

/*
 * Read the power of a role from the catalogs. A role can become a superuser through membership in
 * one, by creating roles, or by using programs and files of the server.
 */
static RpPower
power_read(Oid role)
{
	RpArg args[] = {rp_arg_oid(role)};
	RpCatalog catalog;
	RpPower power;

	rp_catalog_open(&catalog);
	/* the snapshot of the transaction can be older than a change that was announced already */
	(void) rp_catalog_run_in(GetCatalogSnapshot(AuthIdRelationId), "SELECT " RP_POWER_OF("$1"),
							 SPI_OK_SELECT, args, lengthof(args));
	power = (RpPower) DatumGetInt32(rp_column(0, 1));
	rp_catalog_close(&catalog);
	return power;
}

/* Syscache callback. */
static void
roles_changed(void)
{
	last_role = InvalidOid;
	role_changes++;
}

RpPower
rp_role_power(Oid role)
{
	uint64 before = role_changes;
	RpPower power;

	if (role == last_role && OidIsValid(role))
		return last_power;
	rp_catalogs_watch(RP_WATCH_ROLES | RP_WATCH_ROLE_MEMBERS, roles_changed);
	power = power_read(role);
	last_role = role_changes == before ? role : InvalidOid;
	last_power = power;
	return power;
}

bool
rp_role_is_predefined(Oid role)
{
	return role < FirstNormalObjectId && role != BOOTSTRAP_SUPERUSERID;
}
