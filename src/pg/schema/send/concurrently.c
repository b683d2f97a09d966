/*
 * concurrently.c
 *	  Commands that commit in between: CREATE INDEX, DROP INDEX and DETACH PARTITION CONCURRENTLY.
 *
 * Such a command keeps the turn until it ends, and is sent only then. It does not keep the other
 * sessions of its node out. It waits for their snapshots, so a session that waited for its lock
 * would deadlock with it.
 *
 * So the command takes its place in the order when it ends. If the schema has changed since it
 * began, its names may be outdated. A new index is then sent by its present definition. The other
 * two commands name only relations that they keep locked, so only the schema can have another name.
 */
#include "postgres.h"

#include "access/htup_details.h"
#include "catalog/dependency.h"
#include "catalog/pg_class.h"
#include "catalog/pg_constraint.h"
#include "utils/lsyscache.h"
#include "utils/ruleutils.h"
#include "utils/syscache.h"

#include "node/schema_state.h"
#include "schema/send/concurrently.h"

static bool detaches(const Node *statement);
static void index_redefine(RpOutgoing *command);
static void detached_check_drop(const RpOutgoing *command);

bool
rp_runs_concurrently(const Node *statement)
{
	return (IsA(statement, IndexStmt) && ((const IndexStmt *) statement)->concurrent) ||
		   (IsA(statement, DropStmt) && ((const DropStmt *) statement)->concurrent) ||
		   detaches(statement);
}

static bool
detaches(const Node *statement)
{
	const AlterTableStmt *alter = (const AlterTableStmt *) statement;
	const AlterTableCmd *part =
		IsA(alter, AlterTableStmt) && alter->cmds != NIL ? linitial(alter->cmds) : NULL;

	return part != NULL && part->subtype == AT_DetachPartition &&
		   ((PartitionCmd *) part->def)->concurrent;
}

void
rp_concurrently_begin(RpOutgoing *command)
{
	if (command->touched.relations == NIL)
		return; /* it will fail, or do nothing */
	rp_schema_turn_keep(true);
	command->schema = get_rel_namespace(linitial_oid(command->touched.relations));
	command->schema_name = get_namespace_name(command->schema);
	command->schema_changes = pg_atomic_read_u64(&command->node->schema->schema_changes);
}

void
rp_concurrently_end(RpOutgoing *command)
{
	const char *schema_name;

	if (detaches(command->statement))
		detached_check_drop(command);
	command->has_locked = false;
	if (command->schema_name == NULL)
		return;
	rp_schema_lock(command->node, command->lock_mode);
	command->has_locked = true;
	if (pg_atomic_read_u64(&command->node->schema->schema_changes) == command->schema_changes)
		return;
	schema_name = get_namespace_name(command->schema);
	if (IsA(command->statement, IndexStmt))
		index_redefine(command);
	else if (schema_name == NULL || strcmp(schema_name, command->schema_name) != 0)
		ereport(ERROR, errcode(ERRCODE_T_R_SERIALIZATION_FAILURE),
				errmsg("another session has renamed schema \"%s\" during the command",
					   command->schema_name),
				errhint("Run the command again. Complete a DETACH PARTITION with FINALIZE."));
}

/* Replace a CREATE INDEX CONCURRENTLY by one with the present names. */
static void
index_redefine(RpOutgoing *command)
{
	const ListCell *cell;

	foreach(cell, command->touched.created)
	{
		const ObjectAddress *object = lfirst(cell);
		const char *definition;
		const char *name;

		if (object->classId != RelationRelationId ||
			get_rel_relkind(object->objectId) != RELKIND_INDEX)
			continue;
		definition = pg_get_indexdef_string(object->objectId);
		name = strstr(definition, "INDEX ") + strlen("INDEX ");
		command->text =
			psprintf("%.*sCONCURRENTLY %s", (int) (name - definition), definition, name);
		command->statement = rp_command_parse(command->text)->stmt;
		command->touched.bindings = NIL; /* they have the former names */
		return;
	}
}

/*
 * DETACH PARTITION CONCURRENTLY leaves a CHECK constraint on the former partition. The other nodes
 * detach it in the ordinary way, and have none. So drop it here.
 */
static void
detached_check_drop(const RpOutgoing *command)
{
	const ListCell *cell;

	foreach(cell, command->touched.objects)
	{
		const ObjectAddress *object = lfirst(cell);
		HeapTuple tuple = object->classId == ConstraintRelationId
							  ? SearchSysCache1(CONSTROID, ObjectIdGetDatum(object->objectId))
							  : NULL;
		bool is_check =
			tuple != NULL && ((Form_pg_constraint) GETSTRUCT(tuple))->contype == CONSTRAINT_CHECK;

		if (tuple != NULL)
			ReleaseSysCache(tuple);
		if (is_check)
			performDeletion(object, DROP_RESTRICT, PERFORM_DELETION_INTERNAL);
	}
}
