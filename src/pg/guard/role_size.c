/*
 * role_size.c
 *	  Limits the size of what a role can store about itself in the shared catalogs.
 *
 * The server accepts up to 1 GB of settings, and older versions accept as much for a password.
 * Apply reads these for each command that names the role, and a join copies them. Both would fail,
 * or take long. A role can store them from any database, and before a group exists.
 *
 * Called by hooks.c, in all databases.
 */
#include "postgres.h"

#include "access/detoast.h"
#include "access/genam.h"
#include "access/table.h"
#include "access/xact.h"
#include "catalog/pg_db_role_setting.h"
#include "commands/dbcommands.h"
#include "miscadmin.h"
#include "utils/acl.h"
#include "utils/fmgroids.h"
#include "utils/rel.h"

#include "guard/role_size.h"
#include "node/worker.h"
#include "support/compat.h"

/* Limit in bytes for a password, and for the settings of a role in one database. */
#define MAX_SIZE (64 * 1024)

static Size
password_size(const AlterRoleStmt *alter)
{
	const ListCell *cell;

	foreach(cell, alter->options)
	{
		const DefElem *option = lfirst(cell);

		if (strcmp(option->defname, "password") == 0 && option->arg != NULL)
			return strlen(strVal(option->arg));
	}
	return 0;
}

/* Return the size of the settings to which a command has just added one. */
static Size
settings_size(const AlterRoleSetStmt *alter)
{
	Size size = 0;
	ScanKeyData keys[2];
	Relation catalog;
	SysScanDesc scan;
	HeapTuple tuple;

	if (alter->role == NULL ||
		(alter->setstmt->kind != VAR_SET_VALUE && alter->setstmt->kind != VAR_SET_CURRENT))
		return 0;
	CommandCounterIncrement();
	ScanKeyInit(&keys[0], Anum_pg_db_role_setting_setdatabase, BTEqualStrategyNumber, F_OIDEQ,
				ObjectIdGetDatum(alter->database ? get_database_oid(alter->database, false)
												 : InvalidOid));
	ScanKeyInit(&keys[1], Anum_pg_db_role_setting_setrole, BTEqualStrategyNumber, F_OIDEQ,
				ObjectIdGetDatum(get_rolespec_oid(alter->role, false)));
	catalog = table_open(DbRoleSettingRelationId, AccessShareLock);
	scan = systable_beginscan(catalog, DbRoleSettingDatidRolidIndexId, true, NULL, lengthof(keys),
							  keys);
	if (HeapTupleIsValid(tuple = systable_getnext(scan)))
	{
		bool isnull;
		Datum settings = rp_tuple_column(tuple, Anum_pg_db_role_setting_setconfig,
										 RelationGetDescr(catalog), &isnull);

		size = isnull ? 0 : toast_raw_datum_size(settings);
	}
	systable_endscan(scan);
	table_close(catalog, AccessShareLock);
	return size;
}

/* A worker runs what another node has accepted. */
static bool
is_limited(void)
{
	return !rp_in_worker && !superuser();
}

static void
size_check(Size size)
{
	if (size > MAX_SIZE)
		ereport(ERROR, errcode(ERRCODE_PROGRAM_LIMIT_EXCEEDED),
				errmsg("the settings or the password of this role would be too large"),
				errdetail("replp2p allows %d bytes.", MAX_SIZE), errhint("Use a shorter value."));
}

void
rp_role_size_utility(RpUtilityCall *call)
{
	const Node *statement = call->planned->utilityStmt;
	bool is_setting = IsA(statement, AlterRoleSetStmt) && is_limited();

	if (IsA(statement, AlterRoleStmt) && is_limited())
		size_check(password_size((const AlterRoleStmt *) statement));
	rp_utility_continue(call);
	if (is_setting)
		size_check(settings_size((const AlterRoleSetStmt *) statement));
}
