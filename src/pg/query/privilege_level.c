/*
 * privilege_level.c
 *	  Classifies a role by whether it is, or can become, a superuser.
 */
#include "postgres.h"

#include "access/transam.h"
#include "catalog/pg_authid.h"
#include "utils/snapmgr.h"
#include "utils/syscache.h"

#include "query/catalog.h"
#include "query/privilege_level.h"
#include "server/callbacks.h"

/* Cache of the last result. It is invalidated when any role of the server changes. */
static Oid last_role = InvalidOid;
static RpPrivilegeLevel last_level;
static uint64 role_changes = 0;

/*
 * Read the privilege level of a role from the catalogs. A role can become a superuser through
 * membership in one, by creating roles, or by using programs and files of the server.
 */
static RpPrivilegeLevel
level_read(Oid role)
{
	RpArg args[] = {rp_arg_oid(role)};
	RpCatalog catalog;
	RpPrivilegeLevel level;

	rp_catalog_open(&catalog);
	/* the snapshot of the transaction can be older than a change that was announced already */
	(void) rp_catalog_run_in(GetCatalogSnapshot(AuthIdRelationId),
							 "SELECT " RP_PRIVILEGE_LEVEL_OF("$1"), SPI_OK_SELECT, args,
							 lengthof(args));
	level = (RpPrivilegeLevel) DatumGetInt32(rp_column(0, 1));
	rp_catalog_close(&catalog);
	return level;
}

/* Syscache callback. */
static void
roles_changed(void)
{
	last_role = InvalidOid;
	role_changes++;
}

RpPrivilegeLevel
rp_privilege_level(Oid role)
{
	uint64 before = role_changes;
	RpPrivilegeLevel level;

	if (role == last_role && OidIsValid(role))
		return last_level;
	rp_catalogs_watch(RP_WATCH_ROLES | RP_WATCH_ROLE_MEMBERS, roles_changed);
	level = level_read(role);
	last_role = role_changes == before ? role : InvalidOid;
	last_level = level;
	return level;
}

bool
rp_role_is_predefined(Oid role)
{
	return role < FirstNormalObjectId && role != BOOTSTRAP_SUPERUSERID;
}
