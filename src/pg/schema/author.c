/*
 * author.c
 *	  Restricts the schema changes of roles that own no tables.
 *
 * Every role that can log in can run some schema changes: for its temporary objects, its own
 * password, or its default privileges. A role without tables must not be able to disturb the group.
 * So it never takes the schema lock, and its commands can fail or come in another order on other
 * nodes. Therefore it can send only commands on which no command for a table depends:
 *
 *	  commands about roles		 roles.c checks these
 *	  REFRESH					 with data
 *	  GRANT and REVOKE			 of the privileges to read and write rows, or on the database
 *	  CREATE TRIGGER on a table, and commands for user mappings
 *								 Somebody has given the role a privilege for these
 *
 * The role and its grantees must belong to the group. Owning a view or function makes no
 * difference.
 *
 * Each command carries the share of its author. On other nodes, a command of a role without tables
 * waits for no lock (line.c), and its failure delays no command of another role (pending.c).
 *
 * Called by publish.c.
 */
#include "postgres.h"

#include "access/genam.h"
#include "access/htup_details.h"
#include "access/table.h"
#include "access/transam.h"
#include "catalog/catalog.h"
#include "catalog/dependency.h"
#include "catalog/objectaddress.h"
#include "catalog/pg_class.h"
#include "catalog/pg_default_acl.h"
#include "catalog/pg_largeobject.h"
#include "catalog/pg_proc.h"
#include "catalog/pg_shdepend.h"
#include "catalog/pg_user_mapping.h"
#include "miscadmin.h"
#include "utils/acl.h"
#include "utils/fmgroids.h"
#include "utils/lsyscache.h"
#include "utils/rel.h"

#include "membership/adopted_roles.h"
#include "schema/author.h"
#include "schema/command.h"
#include "support/catalog.h"
#include "support/compat.h"
#include "support/role_power.h"
#include "support/settings.h"

/* Limits in bytes for the commands of a role without tables, and for those of any role. */
#define SMALL_COMMAND (16 * 1024)
#define SMALL_TRANSACTION (256 * 1024)
#define LARGE_COMMAND (256 * 1024 * 1024)
/* Limit for the rows that such a role has in schema_log. Twice RP_KEPT_COMMANDS. */
#define MAX_LOGGED 2000

#define NO_TABLES_DETAIL "Role \"%s\" owns no table in this database, and can create none."
#define NO_TABLES_HINT \
	"Grant CREATE on a schema to the role first, or run the command as another role."

static bool owns_tables(Oid role);
static bool is_like_table(Oid class_id, Oid object);
static bool object_counts(Oid class_id, Oid object);
static bool is_harmless(Oid role, const Node *statement, const RpTouched *touched);
static void role_check(Oid role);

RpShare
rp_author_share(Oid role)
{
	RpArg args[] = {rp_arg_oid(role)};

	/* pg_shdepend does not record the objects of predefined roles */
	if (rp_role_power(role) != RP_POWER_ORDINARY ||
		rp_catalog_execute(
			"SELECT WHERE has_database_privilege($1, current_database(), 'CREATE')"
			" OR pg_has_role($1, 'pg_database_owner', 'USAGE') OR EXISTS (SELECT FROM pg_namespace"
			"  WHERE nspname !~ '^pg_' AND has_schema_privilege($1, oid, 'CREATE'))",
			SPI_OK_SELECT, args, lengthof(args)) > 0)
		return RP_SHARE_TABLES;
	return owns_tables(role) ? RP_SHARE_TABLES : RP_SHARE_NONE;
}

/*
 * Return whether a role owns an object on which rows can depend. This runs for many commands, and
 * any role can have thousands of temporary objects. A query would take ten times as long.
 */
static bool
owns_tables(Oid role)
{
	Relation catalog = table_open(SharedDependRelationId, AccessShareLock);
	bool found = false;
	ScanKeyData key;
	SysScanDesc scan;
	HeapTuple tuple;

	ScanKeyInit(&key, Anum_pg_shdepend_dbid, BTEqualStrategyNumber, F_OIDEQ,
				ObjectIdGetDatum(MyDatabaseId));
	scan = systable_beginscan(catalog, SharedDependDependerIndexId, true, NULL, 1, &key);
	while (!found && HeapTupleIsValid(tuple = systable_getnext(scan)))
	{
		const FormData_pg_shdepend *row = (Form_pg_shdepend) GETSTRUCT(tuple);

		CHECK_FOR_INTERRUPTS();
		found = row->deptype == SHARED_DEPENDENCY_OWNER && has_privs_of_role(role, row->refobjid) &&
				is_like_table(row->classid, row->objid);
	}
	systable_endscan(scan);
	table_close(catalog, AccessShareLock);
	return found;
}

/* Return whether a schema exists, and is neither temporary nor one of the server. */
static bool
schema_counts(Oid schema)
{
	const char *name = get_namespace_name(schema);

	return name != NULL && !IsReservedName(name);
}

/* Return whether an object gives RP_SHARE_TABLES to its owner. It may have been dropped. */
static bool
is_like_table(Oid class_id, Oid object)
{
	char kind;

	switch (class_id)
	{
		case LargeObjectRelationId:
		case DefaultAclRelationId:
		case UserMappingRelationId:
		case ProcedureRelationId:
			return false;
		case RelationRelationId:
			kind = get_rel_relkind(object);
			return kind != '\0' && kind != RELKIND_VIEW && kind != RELKIND_MATVIEW &&
				   schema_counts(get_rel_namespace(object));
		default:
			return object_counts(class_id, object);
	}
}

/* Return whether an object of any catalog exists, and has no schema or one that counts. */
static bool
object_counts(Oid class_id, Oid object)
{
	Relation catalog = table_open(class_id, AccessShareLock);
	AttrNumber column = get_object_attnum_namespace(class_id);
	HeapTuple tuple = get_catalog_object_by_oid(catalog, get_object_attnum_oid(class_id), object);
	bool counts = HeapTupleIsValid(tuple);
	bool isnull;

	if (counts && column != InvalidAttrNumber)
		counts = schema_counts(
			DatumGetObjectId(rp_tuple_column(tuple, column, RelationGetDescr(catalog), &isnull)));
	table_close(catalog, AccessShareLock);
	return counts;
}

bool
rp_author_is_impersonated(Oid role)
{
	return superuser_arg(GetAuthenticatedUserId()) && role == GetOuterUserId();
}

void
rp_author_check_predefined(Oid role)
{
	if (rp_role_is_predefined(role))
		ereport(ERROR, errcode(ERRCODE_INSUFFICIENT_PRIVILEGE),
				errmsg("cannot replicate a command of predefined role \"%s\"",
					   GetUserNameFromId(role, false)),
				errhint("Run the command as a member of that role, without SET ROLE."));
}

void
rp_author_check(Oid role, RpShare share, Node *statement, const RpTouched *touched)
{
	ListCell *cell;

	rp_author_check_predefined(role);
	if (share == RP_SHARE_TABLES ||
		(rp_command_is_about_roles(statement) && !IsA(statement, GrantStmt)))
		return;
	if (!is_harmless(role, statement, touched))
		ereport(ERROR, errcode(ERRCODE_INSUFFICIENT_PRIVILEGE),
				errmsg("permission denied to replicate this command"),
				errdetail(NO_TABLES_DETAIL, GetUserNameFromId(role, false)),
				errhint(NO_TABLES_HINT));
	if (!IsA(statement, RefreshMatViewStmt)) /* each node has the owner of a view */
		role_check(role);
	foreach(cell, IsA(statement, GrantStmt) ? ((GrantStmt *) statement)->grantees : NIL)
	{
		const RoleSpec *grantee = lfirst(cell);

		if (grantee->roletype != ROLESPEC_PUBLIC)
			role_check(get_rolespec_oid(grantee, false));
	}
}

/* Return whether GRANT or REVOKE covers a privilege that a schema change of a table can need. */
static bool
covers_definitions(Oid role, const GrantStmt *grant, const RpTouched *touched)
{
	const AclMode options = ACL_GRANT_OPTION_FOR(ACL_REFERENCES);
	bool may_cover = grant->privileges == NIL;
	const ListCell *cell;

	if (grant->objtype != OBJECT_TABLE)
		return grant->objtype != OBJECT_SEQUENCE && grant->objtype != OBJECT_DATABASE;
	foreach(cell, grant->privileges)
	{
		const char *name = lfirst_node(AccessPriv, cell)->priv_name; /* NULL: ALL (columns) */

		may_cover |= name == NULL || strcmp(name, "references") == 0;
	}
	foreach(cell, may_cover ? touched->targets : NIL)
	{
		const ObjectAddress *object = lfirst(cell);

		if (is_like_table(object->classId, object->objectId) &&
			(pg_class_aclcheck(object->objectId, role, options) == ACLCHECK_OK ||
			 pg_attribute_aclcheck_all(object->objectId, role, options, ACLMASK_ANY) ==
				 ACLCHECK_OK))
			return true;
	}
	return false;
}

/* Return whether a role without tables may send a command that is not about roles. */
static bool
is_harmless(Oid role, const Node *statement, const RpTouched *touched)
{
	switch (nodeTag(statement))
	{
		case T_GrantStmt:
			return rp_author_is_impersonated(role) ||
				   !covers_definitions(role, (const GrantStmt *) statement, touched);
		case T_CreateTrigStmt:
			return touched->relations != NIL &&
				   is_like_table(RelationRelationId, linitial_oid(touched->relations));
		case T_RefreshMatViewStmt:
			return !((const RefreshMatViewStmt *) statement)->skipData;
		case T_CreateUserMappingStmt:
		case T_AlterUserMappingStmt:
		case T_DropUserMappingStmt:
			return true;
		default:
			return false;
	}
}

/*
 * ERROR if other nodes may lack a role. Without replp2p.replicate_roles, the administrator creates
 * roles on each node.
 */
static void
role_check(Oid role)
{
	if (rp_replicate_roles && role >= FirstNormalObjectId && !rp_role_is_adopted(role))
		ereport(ERROR, errcode(ERRCODE_INSUFFICIENT_PRIVILEGE),
				errmsg("permission denied to replicate this command"),
				errdetail("Role \"%s\" does not belong to the group.",
						  GetUserNameFromId(role, false)),
				errhint("Let a role that owns tables, or a superuser, run the command."));
}

/* Nothing interrupts the parser in apply, and its time can grow with the square of the size. */
void
rp_author_check_size(Oid role, RpShare share, size_t size, size_t total)
{
	bool is_limited = share != RP_SHARE_TABLES && !has_createrole_privilege(role);

	if (is_limited ? size > SMALL_COMMAND || total > SMALL_TRANSACTION : size > LARGE_COMMAND)
		ereport(ERROR, errcode(ERRCODE_PROGRAM_LIMIT_EXCEEDED),
				errmsg("this command is too large to be replicated"),
				is_limited ? errdetail("A role that owns no table can send %d bytes in a command, "
									   "and %d in a transaction.",
									   SMALL_COMMAND, SMALL_TRANSACTION)
						   : 0,
				errhint("Use shorter commands, each in a transaction of its own."));
}

/* Apply compares the commands of an object with each other. */
void
rp_author_check_backlog(Oid role, RpShare share, const Node *statement)
{
	RpArg args[] = {rp_arg_name(GetUserNameFromId(role, false)), rp_arg_int4(share),
					rp_arg_int4(MAX_LOGGED - 1)};

	if (share == RP_SHARE_TABLES || IsA(statement, RefreshMatViewStmt))
		return;
	if (rp_catalog_execute("SELECT FROM replp2p.schema_log WHERE role_name = $1 AND role_share = $2"
						   " AND " RP_MAY_RUN_AGAIN " OFFSET $3 LIMIT 1",
						   SPI_OK_SELECT, args, lengthof(args)) > 0)
		ereport(ERROR, errcode(ERRCODE_PROGRAM_LIMIT_EXCEEDED),
				errmsg("too many commands of this role have not been applied on all nodes"),
				errdetail(NO_TABLES_DETAIL, GetUserNameFromId(role, false)),
				errhint("Try again later. replp2p.health() shows nodes that are behind, and "
						"commands that have failed."));
}
