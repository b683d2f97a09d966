/*
 * locks.c
 *	  Refuses a command before the server takes a strong lock for a role that may not run it.
 *
 * Most commands check privileges before they lock a relation. A few lock first. Any role could use
 * these to stop replication: all later requests wait while its own request is queued. It can also
 * keep the lock, because the server sends the error before it releases locks, and a client need
 * not read it. So this file makes the server's check earlier. It refuses nothing that the server
 * would allow, and uses the server's messages.
 *
 * A lock is strong if it conflicts with writing: SHARE and above. Every role can hold weaker locks
 * anyway, for example by PREPARE. For a database, a strong lock prevents new connections.
 *
 * A name must denote the same relation for us and for the server. But a role can rename its own
 * objects meanwhile, and its functions can change search_path. So each name that was checked gets
 * its schema, and a name that does not exist is an error here.
 *
 * This runs in all databases, because they share some catalogs, such as pg_authid.
 */
#include "postgres.h"

#include "access/htup_details.h"
#include "access/xlog.h"
#include "catalog/index.h"
#include "catalog/namespace.h"
#include "catalog/objectaddress.h"
#include "catalog/pg_database.h"
#include "catalog/pg_inherits.h"
#include "commands/dbcommands.h"
#include "commands/defrem.h"
#include "commands/tablecmds.h"
#include "miscadmin.h"
#include "nodes/makefuncs.h"
#include "utils/acl.h"
#include "utils/lsyscache.h"
#include "utils/syscache.h"

#include "guard/locks.h"
#include "guard/writes.h"
#include "support/catalog.h"
#include "support/compat.h"
#include "support/pinned_name.h"

/* An OID that no relation has. VACUUM skips it silently, like a table that was just dropped. */
#define NO_RELATION ((Oid) 1)

/* Check a statement, and qualify its names. */
typedef void (*Check)(Node *statement);

/*
 * Relations
 */

static bool
is_owned(Oid relation)
{
	return has_privs_of_role(GetUserId(), rp_table_owner(relation));
}

static void
refuse(AclResult why, Oid relation, const RangeVar *name)
{
	aclcheck_error(why, get_relkind_objtype(get_rel_relkind(relation)), name->relname);
}

static void
owner_required(RangeVar *name)
{
	Oid relation = rp_name_qualify(name);

	if (!is_owned(relation))
		refuse(ACLCHECK_NOT_OWNER, relation, name);
}

/* Return the table of an index. Return any other relation itself. */
static Oid
table_of(Oid relation)
{
	Oid table = IndexGetRelation(relation, true);

	return OidIsValid(table) ? table : relation;
}

/* The server searches for a table's index in its schema, and locks whatever has this name. */
static void
index_check(Oid table, const RangeVar *table_name, const char *name)
{
	Oid index = name != NULL ? get_relname_relid(name, get_rel_namespace(table)) : InvalidOid;

	if (OidIsValid(index) && table_of(index) != table && !is_owned(index))
		ereport(ERROR, errcode(ERRCODE_WRONG_OBJECT_TYPE),
				errmsg("\"%s\" is not an index for table \"%s\"", name, table_name->relname));
}

static void
rule_check(Node *statement)
{
	owner_required(((RuleStmt *) statement)->relation);
}

static void
trigger_check(Node *statement)
{
	RangeVar *name = ((CreateTrigStmt *) statement)->relation;
	Oid relation = rp_name_qualify(name);

	if (pg_class_aclcheck(relation, GetUserId(), ACL_TRIGGER) != ACLCHECK_OK)
		refuse(ACLCHECK_NO_PRIV, relation, name);
	rp_own_table_check(relation); /* it would fire as a superuser */
}

/* The foreign keys of a new table pass the hook later, as ALTER TABLE. */
static void
partition_of_check(Node *statement)
{
	CreateStmt *create = (CreateStmt *) statement; /* also the start of CreateForeignTableStmt */
	Oid existing = InvalidOid;

	if (create->if_not_exists)
		(void) RangeVarGetAndCheckCreationNamespace(copyObject(create->relation), NoLock,
													&existing);
	if (!OidIsValid(existing))
		owner_required(linitial(create->inhRelations));
	else
	{
		/* the server skips the command. The table must remain, and the parent must play no part */
		RangeVar *name = create->relation;

		name->schemaname = get_namespace_name_or_temp(get_rel_namespace(existing));
		(void) RangeVarGetRelid(name, AccessShareLock, false);
		create->inhRelations = NIL;
		create->partbound = NULL;
	}
}

static void
depends_check(Node *statement)
{
	owner_required(((AlterObjectDependsStmt *) statement)->relation);
}

static void
cluster_check(Node *statement)
{
	const char *index = NULL;
	RangeVar *name = rp_ordered_table(statement, &index);

	index_check(rp_name_qualify(name), name, index);
}

/*
 * ALTER TABLE
 */

static void
constraint_check(Oid referencing, Constraint *constraint)
{
	Oid table;

	if (constraint->contype != CONSTR_FOREIGN)
		return;
	table = rp_name_qualify(constraint->pktable);
	if (pg_class_aclcheck(table, GetUserId(), ACL_REFERENCES) != ACLCHECK_OK &&
		pg_attribute_aclcheck_all(table, GetUserId(), ACL_REFERENCES, ACLMASK_ANY) != ACLCHECK_OK)
		refuse(ACLCHECK_NO_PRIV, table, constraint->pktable);
	/* the role may be unable to create any other table */
	if (get_rel_persistence(referencing) == RELPERSISTENCE_TEMP &&
		get_rel_persistence(table) != RELPERSISTENCE_TEMP)
		ereport(ERROR, errcode(ERRCODE_INVALID_TABLE_DEFINITION),
				errmsg("constraints on temporary tables may reference only temporary tables"));
}

/* Return whether a table has a column which the statement cannot drop. */
static bool
column_stays(const AlterTableStmt *statement, Oid table, const char *column)
{
	ListCell *cell;

	foreach(cell, statement->cmds)
	{
		const AlterTableCmd *part = lfirst(cell);

		if (part->subtype == AT_DropColumn &&
			(part->behavior == DROP_CASCADE || strcmp(part->name, column) == 0))
			return false;
	}
	return get_attnum(table, column) != InvalidAttrNumber;
}

static void
column_check(const AlterTableStmt *statement, Oid table, const AlterTableCmd *part)
{
	ColumnDef *column = castNode(ColumnDef, part->def);
	ListCell *cell;

	/* IF NOT EXISTS: the server ignores the constraints, too */
	if (part->missing_ok && column_stays(statement, table, column->colname))
		column->constraints = NIL;
	foreach(cell, column->constraints)
		constraint_check(table, lfirst_node(Constraint, cell));
}

/* The owner of a parent may detach a partition of another role, and attach an index of it. */
static void
partition_check(Oid parent, RangeVar *name)
{
	Oid relation = rp_name_qualify(name);

	if (!is_owned(relation) &&
		!list_member_oid(find_inheritance_children_extended(table_of(parent), false, NoLock, NULL,
															NULL),
						 table_of(relation)))
		refuse(ACLCHECK_NOT_OWNER, relation, name);
}

static void
part_check(const AlterTableStmt *statement, Oid table, const AlterTableCmd *part)
{
	switch (part->subtype)
	{
		case AT_AddColumn:
			column_check(statement, table, part);
			break;
		case AT_AddConstraint:
			constraint_check(table, castNode(Constraint, part->def));
			break;
		case AT_AttachPartition:
		case AT_DetachPartition:
		case AT_DetachPartitionFinalize:
			partition_check(table, castNode(PartitionCmd, part->def)->name);
			break;
		case AT_ClusterOn:
			index_check(table, statement->relation, part->name);
			break;
		case AT_ReplicaIdentity:
			index_check(table, statement->relation, castNode(ReplicaIdentityStmt, part->def)->name);
			break;
		default:
			break;
	}
}

static void
alter_table_check(Node *node)
{
	AlterTableStmt *statement = (AlterTableStmt *) node;
	/* the server's own first step: check the owner of the table, and then lock it */
	Oid table = AlterTableLookupRelation(statement, AlterTableGetLockLevel(statement->cmds));
	ListCell *cell;

	if (!OidIsValid(table))
	{
		statement->cmds = NIL; /* IF EXISTS; the table could be created in a moment */
		return;
	}
	statement->relation->schemaname = get_namespace_name_or_temp(get_rel_namespace(table));
	foreach(cell, statement->cmds)
		part_check(statement, table, lfirst_node(AlterTableCmd, cell));
}

/*
 * VACUUM FULL
 */

/* Return whether the user may vacuum a relation. If not, the server warns that it skips it. */
static bool
may_vacuum(Oid relation)
{
	HeapTuple tuple = SearchSysCacheCopy1(RELOID, ObjectIdGetDatum(relation));

	return HeapTupleIsValid(tuple) &&
		   rp_vacuum_is_permitted(relation, (Form_pg_class) GETSTRUCT(tuple));
}

/*
 * The server checks a table that is named, but locks its partitions first. It skips them with a
 * warning, so this replaces another role's parent by those children that the user may vacuum.
 */
static void
vacuum_check(Node *node)
{
	VacuumStmt *statement = (VacuumStmt *) node;
	List *allowed = NIL;
	ListCell *cell;
	ListCell *child;

	foreach(cell, statement->rels)
	{
		VacuumRelation *named = lfirst(cell);
		Oid relation = rp_name_qualify(named->relation);

		if (!rp_vacuum_recurses(named->relation, get_rel_relkind(relation)) || may_vacuum(relation))
		{
			allowed = lappend(allowed, named);
			continue;
		}
		foreach(child, list_delete_first(find_all_inheritors(relation, NoLock, NULL)))
		{
			if (may_vacuum(lfirst_oid(child)))
				allowed =
					lappend(allowed, makeVacuumRelation(NULL, lfirst_oid(child), named->va_cols));
		}
	}
	/* an empty list would mean all tables */
	statement->rels =
		allowed != NIL ? allowed : list_make1(makeVacuumRelation(NULL, NO_RELATION, NIL));
}

static bool
is_full(const VacuumStmt *statement)
{
	bool full = false;
	ListCell *cell;

	foreach(cell, statement->options)
	{
		if (strcmp(lfirst_node(DefElem, cell)->defname, "full") == 0)
			full = defGetBoolean(lfirst(cell));
	}
	return full;
}

/*
 * Databases
 */

static void
database_owner_required(const char *name)
{
	Oid database = get_database_oid(name, true);

	if (OidIsValid(database) && !rp_database_is_owned(database, GetUserId()))
		aclcheck_error(ACLCHECK_NOT_OWNER, OBJECT_DATABASE, name);
}

static void
database_check(Node *statement)
{
	if (IsA(statement, DropdbStmt))
		database_owner_required(((DropdbStmt *) statement)->dbname);
	else if (IsA(statement, RenameStmt))
		database_owner_required(((RenameStmt *) statement)->subname);
	else
		database_owner_required(((AlterDatabaseStmt *) statement)->dbname);
}

static void
template_check(Node *statement)
{
	ListCell *cell;

	foreach(cell, ((CreatedbStmt *) statement)->options)
	{
		DefElem *option = lfirst(cell);
		HeapTuple tuple;

		if (strcmp(option->defname, "template") != 0 || option->arg == NULL)
			continue;
		tuple = SearchSysCacheCopy1(DATABASEOID,
									ObjectIdGetDatum(get_database_oid(defGetString(option), true)));
		if (HeapTupleIsValid(tuple) && !((Form_pg_database) GETSTRUCT(tuple))->datistemplate &&
			!has_privs_of_role(GetUserId(), ((Form_pg_database) GETSTRUCT(tuple))->datdba))
			ereport(ERROR, errcode(ERRCODE_INSUFFICIENT_PRIVILEGE),
					errmsg("permission denied to copy database \"%s\"", defGetString(option)));
	}
}

/*
 * The hook
 */

/* Return the check for a statement, or NULL if the server itself checks before it locks. */
static Check
check_of(Node *statement)
{
	const char *index = NULL;

	switch (nodeTag(statement))
	{
		case T_RuleStmt:
			return rule_check;
		case T_CreateTrigStmt:
			return trigger_check;
		case T_CreateStmt:
		case T_CreateForeignTableStmt:
			return ((CreateStmt *) statement)->partbound != NULL ? partition_of_check : NULL;
		case T_AlterTableStmt:
			return alter_table_check;
		case T_AlterObjectDependsStmt:
			return ((AlterObjectDependsStmt *) statement)->relation != NULL ? depends_check : NULL;
		case T_VacuumStmt:
			return ((VacuumStmt *) statement)->rels != NIL && is_full((VacuumStmt *) statement)
					   ? vacuum_check
					   : NULL;
		case T_DropdbStmt:
		case T_AlterDatabaseStmt:
			return database_check;
		case T_RenameStmt:
			return ((RenameStmt *) statement)->renameType == OBJECT_DATABASE ? database_check
																			 : NULL;
		case T_CreatedbStmt:
			return template_check;
		default:
			return rp_ordered_table(statement, &index) != NULL ? cluster_check : NULL;
	}
}

void
rp_lock_guard_utility(RpUtilityCall *call)
{
	Check check = check_of(call->planned->utilityStmt);

	/* on a standby, the server refuses all these commands at once */
	if (check != NULL && !superuser() && !RecoveryInProgress())
	{
		call->planned = copyObject(call->planned);
		check(call->planned->utilityStmt);
	}
	rp_utility_continue(call);
}
