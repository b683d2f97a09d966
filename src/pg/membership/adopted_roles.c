/*
 * adopted_roles.c
 *	  The roles of this server that belong to the group.
 *
 * A role belongs to the whole server, and other databases may use one that has the same name as a
 * role of the group. So a command of another node alters only a role that is adopted here: one that
 * the group has created, that the first node used when the group began, that a command has brought
 * along, or that a superuser has adopted by
 *
 *	  ALTER ROLE name IN DATABASE database SET replp2p.adopted = on
 *
 * The server keeps this setting itself. So it follows a renamed role, is dropped with the role or
 * the database, and psql shows it by \drds. A role for peers never counts as adopted, because each
 * server has its own password for it.
 *
 * Called by schema/ and join/schema/roles.c, and by create_group().
 */
#include "postgres.h"

#include "access/genam.h"
#include "access/htup_details.h"
#include "access/table.h"
#include "access/transam.h"
#include "access/xact.h"
#include "catalog/pg_db_role_setting.h"
#include "commands/dbcommands.h"
#include "miscadmin.h"
#include "nodes/makefuncs.h"
#include "utils/builtins.h"
#include "utils/fmgroids.h"
#include "utils/lsyscache.h"
#include "utils/rel.h"

#include "membership/adopted_roles.h"
#include "node/progress/progress.h"
#include "node/progress/released.h"
#include "query/catalog.h"
#include "server/compat_values.h"
#include "support/texts.h"

static char *setting_get(Oid database, Oid role, const char *name);
static void setting_store(Oid database, Oid role, char *name, char *value);

bool
rp_role_is_adopted(Oid role)
{
	RpArg args[] = {rp_arg_oid(role)};

	return rp_catalog_execute("SELECT FROM replp2p._adopted_roles() WHERE role = $1", SPI_OK_SELECT,
							  args, lengthof(args)) > 0;
}

/* Return what a value of the setting means. It may be NULL. */
static RpAdoption
adoption_parse(const char *setting)
{
	bool is_on;

	if (setting == NULL)
		return RP_ADOPTION_NONE;
	if (parse_bool(setting, &is_on))
		return is_on ? RP_ADOPTION_ON : RP_ADOPTION_OFF;
	return pg_strcasecmp(setting, "group") == 0 ? RP_ADOPTION_GROUP : RP_ADOPTION_DROPPED;
}

RpAdoption
rp_role_adoption(Oid role)
{
	return adoption_parse(rp_role_setting_get(role, RP_ADOPTED_SETTING));
}

bool
rp_role_can_be_adopted(Oid role)
{
	RpAdoption adoption = rp_role_adoption(role);

	return role >= FirstNormalObjectId && adoption != RP_ADOPTION_OFF &&
		   adoption != RP_ADOPTION_DROPPED && !rp_role_is_for_peers(role);
}

bool
rp_role_is_for_peers(Oid role)
{
	RpArg args[] = {rp_arg_oid(role)};

	return rp_catalog_execute("SELECT WHERE replp2p._is_peer_role($1)", SPI_OK_SELECT, args,
							  lengthof(args)) > 0;
}

bool
rp_role_is_marked(Oid database, Oid role)
{
	RpAdoption adoption = adoption_parse(setting_get(database, role, RP_ADOPTED_SETTING));

	return role >= FirstNormalObjectId &&
		   (adoption == RP_ADOPTION_ON || adoption == RP_ADOPTION_GROUP);
}

bool
rp_role_is_adopted_beside(RpNode *node, Oid role)
{
	ListCell *cell;

	foreach(cell, rp_nodes_beside(node))
	{
		if (rp_role_is_marked(((RpNode *) lfirst(cell))->dboid, role))
			return true;
	}
	return false;
}

void
rp_role_adopt(RpNode *node, Oid role)
{
	rp_role_setting_store(node, role, RP_ADOPTED_SETTING, "group");
}

void
rp_role_setting_store(RpNode *node, Oid role, char *name, char *value)
{
	ListCell *cell;

	setting_store(MyDatabaseId, role, name, value);
	foreach(cell, rp_nodes_beside(node))
		setting_store(((RpNode *) lfirst(cell))->dboid, role, name, value);
}

char *
rp_role_setting_get(Oid role, const char *name)
{
	char *value = setting_get(MyDatabaseId, role, name);
	ListCell *cell;

	/* a database that is joining has no such settings yet */
	foreach(cell, value == NULL ? rp_nodes_beside(rp_node_current()) : NIL)
	{
		if (value == NULL)
			value = setting_get(((RpNode *) lfirst(cell))->dboid, role, name);
	}
	return value;
}

void
rp_roles_adopt_needed(void)
{
	MemoryContext caller = CurrentMemoryContext;
	RpCatalog catalog;
	StringInfoData names;
	List *roles;
	ListCell *cell;

	rp_catalog_open(&catalog);
	roles = rp_column_oids(rp_catalog_run("SELECT role FROM replp2p._needed_roles(true) ORDER BY 1",
										  SPI_OK_SELECT, NULL, 0),
						   caller);
	rp_catalog_close(&catalog);
	initStringInfo(&names);
	foreach(cell, roles)
	{
		rp_role_adopt(NULL, lfirst_oid(cell));
		appendStringInfo(&names, "%s%s", names.len > 0 ? ", " : "",
						 quote_identifier(GetUserNameFromId(lfirst_oid(cell), false)));
	}
	if (roles != NIL)
		ereport(NOTICE, errmsg("these roles belong to the group now: %s", names.data),
				errdetail("Nodes that join get them, and can alter them."),
				errhint(
					"To keep a role out, run ALTER ROLE ... IN DATABASE ... SET " RP_ADOPTED_SETTING
					" = off."));
}

char *
rp_role_adoption_command(const char *role)
{
	return psprintf("ALTER ROLE %s IN DATABASE %s SET " RP_ADOPTED_SETTING " = on;",
					quote_identifier(role), quote_identifier(get_database_name(MyDatabaseId)));
}

bool
rp_roles_are_our_task(RpNode *node, const P2pOrigin *author)
{
	ListCell *cell;

	foreach(cell, rp_nodes_beside(node))
	{
		RpNode *other = lfirst(cell);

		if (p2p_origin_equal(&other->members[RP_SELF].origin, author) ||
			(other->dboid < node->dboid && rp_node_status(other) == RP_NODE_ACTIVE &&
			 !rp_node_is_relay(other)))
			return false;
	}
	return true;
}

List *
rp_nodes_beside(const RpNode *node)
{
	List *found = NIL;

	for (int n = 0; node != NULL && n < rp_shared->max_nodes; n++)
	{
		RpNode *other = rp_node_at(n);

		if (other != NULL && other != node && rp_node_status(other) != RP_NODE_NONE &&
			rp_node_status(other) != RP_NODE_GONE && rp_node_status(other) != RP_NODE_EVICTED &&
			memcmp(&other->group, &node->group, sizeof(node->group)) == 0)
			found = lappend(found, other);
	}
	return found;
}

/* Return the value of a setting in one database, or NULL. */
static char *
setting_get(Oid database, Oid role, const char *name)
{
	Relation catalog = table_open(DbRoleSettingRelationId, AccessShareLock);
	const char *prefix = psprintf("%s=", name);
	char *value = NULL;
	bool isnull = true;
	Datum pairs = (Datum) 0;
	ScanKeyData keys[2];
	SysScanDesc scan;
	HeapTuple tuple;
	ListCell *cell;

	ScanKeyInit(&keys[0], Anum_pg_db_role_setting_setdatabase, BTEqualStrategyNumber, F_OIDEQ,
				ObjectIdGetDatum(database));
	ScanKeyInit(&keys[1], Anum_pg_db_role_setting_setrole, BTEqualStrategyNumber, F_OIDEQ,
				ObjectIdGetDatum(role));
	scan = systable_beginscan(catalog, DbRoleSettingDatidRolidIndexId, true, NULL, 2, keys);
	tuple = systable_getnext(scan);
	if (HeapTupleIsValid(tuple))
		pairs = rp_tuple_column(tuple, Anum_pg_db_role_setting_setconfig, RelationGetDescr(catalog),
								&isnull);
	foreach(cell, isnull ? NIL : rp_texts_list(pairs))
	{
		if (strncmp(lfirst(cell), prefix, strlen(prefix)) == 0)
			value = (char *) lfirst(cell) + strlen(prefix);
	}
	systable_endscan(scan);
	table_close(catalog, AccessShareLock);
	return value;
}

/* Set or reset a setting. This runs no utility command, so no hook sees it. */
static void
setting_store(Oid database, Oid role, char *name, char *value)
{
	VariableSetStmt *set = makeNode(VariableSetStmt);
	A_Const *constant = makeNode(A_Const);
	RpCatalog catalog;

	constant->val.sval = *makeString(value);
	set->kind = value != NULL ? VAR_SET_VALUE : VAR_RESET;
	set->name = name;
	set->args = value != NULL ? list_make1(constant) : NIL;
	rp_catalog_open(&catalog); /* only a superuser can set it */
	AlterSetting(database, role, set);
	rp_catalog_close(&catalog);
	CommandCounterIncrement();
}
