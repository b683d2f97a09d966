/*
 * if_exists.c
 *	  Commands that change nothing because of IF EXISTS or IF NOT EXISTS.
 *
 * Migration tools run many of these. They do not take the schema lock, and are not sent.
 *
 * It does not matter that another node may have created or dropped the object in the meantime. This
 * node has not seen that change, so the command counts as the earlier of the two, and need not be
 * repeated elsewhere. If it were sent, it could drop an object on the other node that is about to
 * be created here. The next command that does change something waits until the changes of the other
 * nodes are applied here.
 *
 * A command that this file does not recognize counts as a change. That costs time, but does no
 * harm.
 *
 * Called by publish.c, which also checks afterwards that the command really has changed nothing.
 */
#include "postgres.h"

#include "access/htup_details.h"
#include "access/sysattr.h"
#include "catalog/namespace.h"
#include "catalog/pg_constraint.h"
#include "catalog/pg_type.h"
#include "commands/extension.h"
#include "commands/policy.h"
#include "commands/trigger.h"
#include "miscadmin.h"
#include "nodes/makefuncs.h"
#include "parser/parse_type.h"
#include "rewrite/rewriteSupport.h"
#include "storage/lmgr.h"
#include "utils/acl.h"
#include "utils/builtins.h"
#include "utils/inval.h"
#include "utils/lsyscache.h"
#include "utils/syscache.h"

#include "schema/command.h"
#include "schema/send/if_exists.h"

static bool drop_is_idle(const DropStmt *statement);
static bool object_exists(ObjectType type, Node *name);
static bool part_exists(ObjectType type, const List *names);
static bool alter_is_idle(const AlterTableStmt *statement);
static bool part_of_alter_is_idle(Oid relation, const AlterTableCmd *part);
static bool schema_exists(const CreateSchemaStmt *statement);
static bool index_exists(const IndexStmt *statement);
static bool enum_value_exists(const AlterEnumStmt *statement);
static bool would_exist(const RangeVar *name);
static bool exists(const RangeVar *name);

bool
rp_if_exists_is_no_op(Node *statement)
{
	CreateTableAsStmt *table_as = rp_command_table_as(statement);

	AcceptInvalidationMessages();
	if (table_as != NULL)
		return table_as->if_not_exists && would_exist(table_as->into->rel);
	switch (nodeTag(statement))
	{
		case T_DropStmt:
			return drop_is_idle((DropStmt *) statement);
		case T_AlterTableStmt:
			return alter_is_idle((AlterTableStmt *) statement);
		case T_AlterSeqStmt:
			return ((AlterSeqStmt *) statement)->missing_ok &&
				   !exists(((AlterSeqStmt *) statement)->sequence);
		case T_RenameStmt:
			return ((RenameStmt *) statement)->missing_ok &&
				   ((RenameStmt *) statement)->relation != NULL &&
				   !exists(((RenameStmt *) statement)->relation);
		case T_AlterObjectSchemaStmt:
			return ((AlterObjectSchemaStmt *) statement)->missing_ok &&
				   ((AlterObjectSchemaStmt *) statement)->relation != NULL &&
				   !exists(((AlterObjectSchemaStmt *) statement)->relation);
		case T_CreateStmt:
			return ((CreateStmt *) statement)->if_not_exists &&
				   would_exist(((CreateStmt *) statement)->relation);
		case T_CreateSeqStmt:
			return ((CreateSeqStmt *) statement)->if_not_exists &&
				   would_exist(((CreateSeqStmt *) statement)->sequence);
		case T_CreateSchemaStmt:
			return ((CreateSchemaStmt *) statement)->if_not_exists &&
				   schema_exists((CreateSchemaStmt *) statement);
		case T_CreateExtensionStmt:
			return ((CreateExtensionStmt *) statement)->if_not_exists &&
				   OidIsValid(
					   get_extension_oid(((CreateExtensionStmt *) statement)->extname, true));
		case T_IndexStmt:
			return ((IndexStmt *) statement)->if_not_exists &&
				   index_exists((IndexStmt *) statement);
		case T_AlterEnumStmt:
			return ((AlterEnumStmt *) statement)->skipIfNewValExists &&
				   enum_value_exists((AlterEnumStmt *) statement);
		default:
			return false;
	}
}

/* DROP ... IF EXISTS of things that do not exist. */
static bool
drop_is_idle(const DropStmt *statement)
{
	ListCell *cell;

	if (!statement->missing_ok)
		return false;
	foreach(cell, statement->objects)
	{
		if (object_exists(statement->removeType, lfirst(cell)))
			return false;
	}
	return true;
}

/* Return whether an object exists that DROP names. True if that is not known. */
static bool
object_exists(ObjectType type, Node *name)
{
	Type tuple;

	if (rp_command_names_relation(type))
		return exists(makeRangeVarFromNameList(castNode(List, name)));
	switch (type)
	{
		case OBJECT_TRIGGER:
		case OBJECT_RULE:
		case OBJECT_POLICY:
			return part_exists(type, castNode(List, name));
		case OBJECT_SCHEMA:
			return OidIsValid(get_namespace_oid(strVal(name), true));
		case OBJECT_EXTENSION:
			return OidIsValid(get_extension_oid(strVal(name), true));
		case OBJECT_TYPE:
		case OBJECT_DOMAIN:
			tuple = LookupTypeName(NULL, castNode(TypeName, name), NULL, true);
			if (tuple != NULL)
				ReleaseSysCache(tuple);
			return tuple != NULL;
		default:
			return true;
	}
}

/*
 * Return whether a table has a trigger, rule or policy. The last element of the name is that of the
 * trigger, rule or policy.
 */
static bool
part_exists(ObjectType type, const List *names)
{
	const char *part = strVal(llast(names));
	List *table = list_truncate(list_copy(names), list_length(names) - 1);
	Oid relation;

	if (table == NIL)
		return true;
	relation = RangeVarGetRelid(makeRangeVarFromNameList(table), NoLock, true);
	if (!OidIsValid(relation))
		return false;
	if (type == OBJECT_TRIGGER)
		return OidIsValid(get_trigger_oid(relation, part, true));
	return OidIsValid(type == OBJECT_RULE ? get_rewrite_oid(relation, part, true)
										  : get_relation_policy_oid(relation, part, true));
}

/* ALTER TABLE IF EXISTS, and ALTER TABLE with IF [NOT] EXISTS in each of its parts. */
static bool
alter_is_idle(const AlterTableStmt *statement)
{
	Oid relation = RangeVarGetRelid(statement->relation, NoLock, true);
	ListCell *cell;

	if (!OidIsValid(relation))
		return statement->missing_ok;
	foreach(cell, statement->cmds)
	{
		if (!part_of_alter_is_idle(relation, lfirst(cell)))
			return false;
	}
	return true;
}

static bool
part_of_alter_is_idle(Oid relation, const AlterTableCmd *part)
{
	if (!part->missing_ok)
		return false;
	switch (part->subtype)
	{
		case AT_AddColumn:
			return get_attnum(relation, castNode(ColumnDef, part->def)->colname) !=
				   InvalidAttrNumber;
		case AT_DropColumn:
			return get_attnum(relation, part->name) == InvalidAttrNumber;
		case AT_DropConstraint:
			return !OidIsValid(get_relation_constraint_oid(relation, part->name, true));
		default:
			return false;
	}
}

static bool
schema_exists(const CreateSchemaStmt *statement)
{
	const char *name =
		statement->schemaname ? statement->schemaname : get_rolespec_name(statement->authrole);

	return OidIsValid(get_namespace_oid(name, true));
}

/* Return whether there is a relation of the name that the index would get. */
static bool
index_exists(const IndexStmt *statement)
{
	Oid table = RangeVarGetRelid(statement->relation, NoLock, true);

	return OidIsValid(table) && statement->idxname != NULL &&
		   OidIsValid(get_relname_relid(statement->idxname, get_rel_namespace(table)));
}

static bool
enum_value_exists(const AlterEnumStmt *statement)
{
	Type type = LookupTypeName(NULL, makeTypeNameFromNameList(statement->typeName), NULL, true);
	bool found;

	if (type == NULL)
		return false;
	if (!has_privs_of_role(GetUserId(), ((Form_pg_type) GETSTRUCT(type))->typowner))
		aclcheck_error_type(ACLCHECK_NOT_OWNER, typeTypeId(type));
	found = SearchSysCacheExists2(ENUMTYPOIDNAME, ObjectIdGetDatum(typeTypeId(type)),
								  CStringGetDatum(statement->newVal));
	ReleaseSysCache(type);
	return found;
}

/* Return whether there is a relation of this name where CREATE would put it. */
static bool
would_exist(const RangeVar *name)
{
	return OidIsValid(get_relname_relid(name->relname, RangeVarGetCreationNamespace(name)));
}

static bool
exists(const RangeVar *name)
{
	return OidIsValid(RangeVarGetRelid(name, NoLock, true));
}
