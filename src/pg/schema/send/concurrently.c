/*
 * concurrently.c
 *	  Commands that commit in between: CREATE INDEX, DROP INDEX and DETACH PARTITION CONCURRENTLY.
 *
 * Such a command keeps the turn until it ends, and is sent only then. It does not keep the other
 * sessions of its node out. It waits for their snapshots, so a session that waited for its lock
 * would deadlock with it.
 *
 * So the command takes its place in the order when it ends. If the schema has changed since it
 * began, its names may be outdated. It is then sent with the present ones.
 */
#include "postgres.h"

#include "access/htup_details.h"
#include "access/xact.h"
#include "catalog/namespace.h"
#include "catalog/pg_class.h"
#include "catalog/pg_constraint.h"
#include "commands/tablecmds.h"
#include "utils/acl.h"
#include "utils/builtins.h"
#include "utils/inval.h"
#include "utils/lsyscache.h"
#include "utils/ruleutils.h"
#include "utils/syscache.h"

#include "node/subjects/schema_state.h"
#include "query/catalog.h"
#include "query/pinned_name.h"
#include "schema/abandoned.h"
#include "schema/send/concurrently.h"

static const PartitionCmd *detach_of(const Node *statement);
static bool is_check(Oid constraint);
static char *present_text(const RpOutgoing *command);
static char *index_text(const RpOutgoing *command);

bool
rp_runs_concurrently(const Node *statement)
{
	return (IsA(statement, IndexStmt) && ((const IndexStmt *) statement)->concurrent) ||
		   (IsA(statement, DropStmt) && ((const DropStmt *) statement)->concurrent) ||
		   detach_of(statement) != NULL;
}

/* Return the part of a DETACH PARTITION CONCURRENTLY, or NULL for another statement. */
static const PartitionCmd *
detach_of(const Node *statement)
{
	const AlterTableStmt *alter = (const AlterTableStmt *) statement;
	const AlterTableCmd *part =
		IsA(alter, AlterTableStmt) && alter->cmds != NIL ? linitial(alter->cmds) : NULL;

	if (part == NULL || part->subtype != AT_DetachPartition)
		return NULL;
	return ((PartitionCmd *) part->def)->concurrent ? (PartitionCmd *) part->def : NULL;
}

void
rp_concurrently_begin(RpOutgoing *command)
{
	const PartitionCmd *detach = detach_of(command->statement);

	if (command->touched.relations == NIL)
		return; /* it will fail, or do nothing */
	rp_schema_turn_keep(true);
	command->schema = get_rel_namespace(linitial_oid(command->touched.relations));
	if (detach != NULL)
		command->partition = RangeVarGetRelid(detach->name, NoLock, true);
	command->schema_changes = pg_atomic_read_u64(&command->node->schema->schema_changes);
}

void
rp_concurrently_commits(RpOutgoing *command)
{
	const ListCell *cell;

	if (!OidIsValid(command->schema) || command->has_marked)
		return;
	command->has_marked = true;
	CommandCounterIncrement();
	foreach(cell, command->touched.objects)
	{
		const ObjectAddress *object = lfirst(cell);

		if (OidIsValid(command->partition) && object->classId == ConstraintRelationId &&
			is_check(object->objectId))
			rp_abandoned_check_mark(object->objectId);
	}
	foreach(cell, command->touched.created)
	{
		const ObjectAddress *object = lfirst(cell);

		if (object->classId == RelationRelationId &&
			get_rel_relkind(object->objectId) == RELKIND_INDEX)
			command->index = object->objectId;
	}
	if (OidIsValid(command->index))
		rp_abandoned_mark(command->index, true);
}

static bool
is_check(Oid constraint)
{
	HeapTuple tuple = SearchSysCacheCopy1(CONSTROID, ObjectIdGetDatum(constraint));

	return tuple != NULL && ((Form_pg_constraint) GETSTRUCT(tuple))->contype == CONSTRAINT_CHECK;
}

void
rp_concurrently_end(RpOutgoing *command)
{
	if (OidIsValid(command->index))
		rp_abandoned_mark(command->index, false);
	if (command->lock == RP_OUTGOING_LOCKED) /* the commit has released the lock */
		command->lock = RP_OUTGOING_UNLOCKED;
	if (!OidIsValid(command->schema))
		return;
	rp_schema_lock(command->node, command->lock_mode);
	command->lock = RP_OUTGOING_LOCKED;
	if (pg_atomic_read_u64(&command->node->schema->schema_changes) == command->schema_changes)
		return;
	AcceptInvalidationMessages();
	CommandCounterIncrement();
	command->text = present_text(command);
	command->statement = rp_command_parse(command->text)->stmt;
	command->touched.bindings = NIL; /* they have the former names */
}

void
rp_concurrently_drop_abandoned(const RpOutgoing *command)
{
	const AlterTableStmt *alter = castNode(AlterTableStmt, command->statement);
	Oid table = RangeVarGetRelid(alter->relation, NoLock, true);

	if (OidIsValid(table) && AlterTableGetLockLevel(alter->cmds) == AccessExclusiveLock &&
		has_privs_of_role(command->role, rp_table_owner(table)))
		rp_abandoned_drop(table);
}

/* Return the text of a command with the present names. */
static char *
present_text(const RpOutgoing *command)
{
	const DropStmt *drop = (const DropStmt *) command->statement;

	if (IsA(command->statement, IndexStmt))
		return index_text(command);
	/* the index was locked all the time, so only its schema can have another name */
	if (IsA(drop, DropStmt))
		return psprintf("DROP INDEX CONCURRENTLY %s",
						quote_qualified_identifier(get_namespace_name(command->schema),
												   strVal(
													   llast(linitial_node(List, drop->objects)))));
	return psprintf("ALTER TABLE %s DETACH PARTITION %s CONCURRENTLY",
					rp_pinned_name(linitial_oid(command->touched.relations)),
					rp_pinned_name(command->partition));
}

static char *
index_text(const RpOutgoing *command)
{
	const char *definition;
	const char *name;

	if (!OidIsValid(command->index))
		return command->text; /* IF NOT EXISTS has found the index */
	definition = pg_get_indexdef_string(command->index);
	name = strstr(definition, "INDEX ") + strlen("INDEX ");
	return psprintf("%.*sCONCURRENTLY %s", (int) (name - definition), definition, name);
}
