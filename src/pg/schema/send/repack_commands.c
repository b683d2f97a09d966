/*
 * repack_commands.c
 *	  The commands of pg_repack that stay on their node.
 *
 * Its other commands concern only its own tables, which are excluded (guard/repack.c).
 */
#include "postgres.h"

#include "access/relation.h"
#include "catalog/namespace.h"
#include "miscadmin.h"
#include "utils/acl.h"

#include "query/catalog.h"
#include "schema/send/repack_commands.h"
#include "tables/repack.h"

static bool is_in_its_schema(const List *name);
static bool is_its_trigger(const RangeVar *table, const char *trigger);
static bool enables_its_trigger(const AlterTableStmt *alter);
static bool drops_its_object(const DropStmt *drop);

bool
rp_is_repack_command(Node *statement)
{
	switch (nodeTag(statement))
	{
		case T_CompositeTypeStmt:
			return rp_is_repack_schema(((CompositeTypeStmt *) statement)->typevar->schemaname);
		case T_CreateStmt:
			return ((CreateStmt *) statement)->inhRelations == NIL &&
				   rp_is_repack_schema(((CreateStmt *) statement)->relation->schemaname);
		case T_CreateTableAsStmt:
			return rp_is_repack_schema(((CreateTableAsStmt *) statement)->into->rel->schemaname);
		case T_CreateTrigStmt:
			return strcmp(((CreateTrigStmt *) statement)->trigname, RP_REPACK_TRIGGER) == 0 &&
				   is_in_its_schema(((CreateTrigStmt *) statement)->funcname);
		case T_AlterTableStmt:
			return enables_its_trigger((AlterTableStmt *) statement);
		case T_DropStmt:
			return drops_its_object((DropStmt *) statement);
		default:
			return false;
	}
}

static bool
is_in_its_schema(const List *name)
{
	return list_length(name) == 2 && rp_is_repack_schema(strVal(linitial(name)));
}

/* The table is locked only for its owner. The server refuses the command of any other role. */
static bool
is_its_trigger(const RangeVar *table, const char *trigger)
{
	Oid relid = strcmp(trigger, RP_REPACK_TRIGGER) == 0 ? RangeVarGetRelid(table, NoLock, true)
														: InvalidOid;
	Relation rel;
	bool found;

	if (!OidIsValid(relid) || !has_privs_of_role(GetUserId(), rp_table_owner(relid)))
		return false;
	rel = relation_open(relid, AccessShareLock);
	found = rp_repack_trigger(rel) >= 0;
	relation_close(rel, AccessShareLock);
	return found;
}

static bool
enables_its_trigger(const AlterTableStmt *alter)
{
	const AlterTableCmd *part = list_length(alter->cmds) == 1 ? linitial(alter->cmds) : NULL;

	return part != NULL && part->subtype == AT_EnableAlwaysTrig &&
		   is_its_trigger(alter->relation, part->name);
}

static bool
drops_its_object(const DropStmt *drop)
{
	List *name;

	if (list_length(drop->objects) != 1)
		return false;
	if (drop->removeType == OBJECT_TYPE)
		return drop->behavior == DROP_RESTRICT &&
			   is_in_its_schema(linitial_node(TypeName, drop->objects)->names);
	if (drop->removeType != OBJECT_TRIGGER)
		return false;
	name = linitial(drop->objects);
	return is_its_trigger(makeRangeVarFromNameList(list_delete_last(list_copy(name))),
						  strVal(llast(name)));
}
