/*
 * author.c
 *	  Restricts the schema changes of roles that own no tables.
 *
 * Every role that can log in can run some schema changes: for its temporary objects, its own
 * password, or its default privileges. A role that owns nothing must not be able to disturb the
 * group. So it never takes the schema lock, and its commands are sent only if they are known to
 * work on every node:
 *
 *	  commands about roles		 roles.c checks these
 *	  GRANT, REVOKE, CREATE TRIGGER on a table, and commands for user mappings
 *								 Somebody has given the role a privilege for these. The role and its
 *								 grantees must belong to the group
 *
 * A role that owns only views and functions can also change their properties, and refresh them. It
 * does not take the schema lock either. It cannot change which objects exist, their names, or what
 * they depend on. If such a command failed on a node, or met a concurrent one, the next command for
 * a table could fail there.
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

#define NO_TABLES_DETAIL "Role \"%s\" owns no table in this database, and can create none."
#define NO_TABLES_HINT \
	"Grant CREATE on a schema to the role first, or run the command as another role."

static RpShare owned_share(Oid role);
static RpShare object_share(Oid class_id, Oid object);
static bool object_counts(Oid class_id, Oid object);
static bool sets_properties(const Node *statement);
static bool needs_privilege(const Node *statement, const RpTouched *touched);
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
	return owned_share(role);
}

/*
 * Return the greatest share that the objects of a role give to it. This runs for many commands, and
 * any role can have thousands of temporary objects. A query would take ten times as long.
 */
static RpShare
owned_share(Oid role)
{
	Relation catalog = table_open(SharedDependRelationId, AccessShareLock);
	RpShare share = RP_SHARE_NONE;
	ScanKeyData key;
	SysScanDesc scan;
	HeapTuple tuple;

	ScanKeyInit(&key, Anum_pg_shdepend_dbid, BTEqualStrategyNumber, F_OIDEQ,
				ObjectIdGetDatum(MyDatabaseId));
	scan = systable_beginscan(catalog, SharedDependDependerIndexId, true, NULL, 1, &key);
	while (share != RP_SHARE_TABLES && HeapTupleIsValid(tuple = systable_getnext(scan)))
	{
		const FormData_pg_shdepend *row = (Form_pg_shdepend) GETSTRUCT(tuple);
		RpShare given;

		CHECK_FOR_INTERRUPTS();
		if (row->deptype != SHARED_DEPENDENCY_OWNER || !has_privs_of_role(role, row->refobjid))
			continue;
		given = object_share(row->classid, row->objid);
		if (given != RP_SHARE_NONE)
			share = given;
	}
	systable_endscan(scan);
	table_close(catalog, AccessShareLock);
	return share;
}

/* Return whether a schema exists, and is neither temporary nor one of the server. */
static bool
schema_counts(Oid schema)
{
	const char *name = get_namespace_name(schema);

	return name != NULL && !IsReservedName(name);
}

/* Return the share that an object gives to its owner. The object may have been dropped. */
static RpShare
object_share(Oid class_id, Oid object)
{
	switch (class_id)
	{
		case LargeObjectRelationId:
		case DefaultAclRelationId:
		case UserMappingRelationId:
			return RP_SHARE_NONE;
		case ProcedureRelationId:
			return schema_counts(get_func_namespace(object)) ? RP_SHARE_LOOSE : RP_SHARE_NONE;
		case RelationRelationId:
			if (!schema_counts(get_rel_namespace(object)))
				return RP_SHARE_NONE;
			switch (get_rel_relkind(object))
			{
				case '\0':
					return RP_SHARE_NONE;
				case RELKIND_VIEW:
				case RELKIND_MATVIEW:
					return RP_SHARE_LOOSE;
				default:
					return RP_SHARE_TABLES;
			}
		default:
			return object_counts(class_id, object) ? RP_SHARE_TABLES : RP_SHARE_NONE;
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
	bool blocks = rp_command_kind(statement) == RP_COMMAND_STRICT && touched->reaches_table;
	ListCell *cell;

	rp_author_check_predefined(role);
	if (share == RP_SHARE_TABLES ||
		(share == RP_SHARE_LOOSE && !blocks && sets_properties(statement)) ||
		(rp_command_is_about_roles(statement) && !IsA(statement, GrantStmt)))
		return;
	if (!needs_privilege(statement, touched))
		ereport(ERROR, errcode(ERRCODE_INSUFFICIENT_PRIVILEGE),
				errmsg("permission denied to replicate this command"),
				errdetail(NO_TABLES_DETAIL, GetUserNameFromId(role, false)),
				errhint(NO_TABLES_HINT));
	role_check(role);
	foreach(cell, IsA(statement, GrantStmt) ? ((GrantStmt *) statement)->grantees : NIL)
	{
		const RoleSpec *grantee = lfirst(cell);

		if (grantee->roletype != ROLESPEC_PUBLIC)
			role_check(get_rolespec_oid(grantee, false));
	}
}

/* Return whether a command for a view or function changes no name and no dependency. */
static bool
sets_properties(const Node *statement)
{
	const ListCell *cell;

	switch (nodeTag(statement))
	{
		case T_AlterTableStmt:
			foreach(cell, ((const AlterTableStmt *) statement)->cmds)
			{
				AlterTableType part = lfirst_node(AlterTableCmd, cell)->subtype;

				if (part != AT_SetRelOptions && part != AT_ResetRelOptions &&
					part != AT_ChangeOwner && part != AT_ClusterOn)
					return false;
			}
			return true;
		case T_AlterDefaultPrivilegesStmt:
		case T_AlterFunctionStmt:
		case T_AlterOwnerStmt:
		case T_CommentStmt:
		case T_GrantStmt:
		case T_RefreshMatViewStmt:
			return true;
		default:
			return false;
	}
}

/* Return whether the command requires a privilege on an object, but not its ownership. */
static bool
needs_privilege(const Node *statement, const RpTouched *touched)
{
	if (IsA(statement, CreateTrigStmt))
		return touched->relations != NIL &&
			   object_share(RelationRelationId, linitial_oid(touched->relations)) ==
				   RP_SHARE_TABLES;
	return IsA(statement, GrantStmt) || IsA(statement, CreateUserMappingStmt) ||
		   IsA(statement, AlterUserMappingStmt) || IsA(statement, DropUserMappingStmt);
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
				errhint("Let the owner of the object run the command."));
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
