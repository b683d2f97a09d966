/*
 * name_locks.c
 *	  Keeps the names in a command from changing their meaning until its transaction commits.
 *
 * A command looks its names up when it runs. Other nodes run its text in commit order. If another
 * session renames a type or a label in between, the text fails there, or means something else. The
 * server prevents that for tables, but not for all other objects.
 *
 * So a command that renames something locks it exclusively, and other commands lock what they use.
 * That is known only after a command has run, so a rename may have committed before the lock.
 * Shared memory has the latest renames. The command fails if it finds one of its objects there.
 *
 * A rename is in that list from its commit on. But other sessions may use the old name until the
 * transaction has sent its invalidations. So it counts as seen only when its locks are released.
 *
 * Called by publish.c.
 */
#include "postgres.h"

#include "catalog/namespace.h"
#include "catalog/pg_class.h"
#include "catalog/pg_namespace.h"
#include "catalog/pg_type.h"
#include "storage/lmgr.h"
#include "utils/inval.h"
#include "utils/lsyscache.h"
#include "utils/memutils.h"

#include "node/schema_state.h"
#include "schema/command.h"
#include "schema/name_locks.h"
#include "support/depend.h"

static List *renamed = NIL;          /* ObjectAddress *, by this transaction */
static RpNode *renaming_node = NULL; /* the node in which it has done that */
static bool is_committing = false;   /* this transaction counts in RpRenames.committing */

static bool changes_names(const Node *statement);
static void renamed_note(Oid class_id, Oid object_id);
static bool is_unlocked(const ObjectAddress *object);
static void dependencies_add(RpWalk *walk, const ObjectAddress *object);
static void use_lock(const ObjectAddress *object);
static bool was_renamed(RpNode *node, const ObjectAddress *object, uint64 seen);

void
rp_name_locks_begin(RpOutgoing *command)
{
	Node *statement = command->statement;
	ListCell *cell;

	if (command->node == NULL)
		return;
	/* the server locks the relations of all other commands while it looks them up */
	foreach(cell, IsA(statement, GrantStmt) ? rp_command_relations(statement) : NIL)
		(void) RangeVarGetRelid(lfirst(cell), AccessShareLock, false);
	LWLockAcquire(&command->node->schema->lock, LW_SHARED);
	command->renames = command->node->schema->renames.settled;
	LWLockRelease(&command->node->schema->lock);
	AcceptInvalidationMessages();
}

void
rp_renamed_lock(const RpOutgoing *command, const List *objects)
{
	const ListCell *cell;

	renaming_node = command->node;
	foreach(cell, changes_names(command->statement) ? objects : NIL)
	{
		const ObjectAddress *object = lfirst(cell);

		if (is_unlocked(object))
			LockDatabaseObject(object->classId, object->objectId, 0, AccessExclusiveLock);
		if (object->classId == RelationRelationId &&
			get_rel_relkind(object->objectId) == RELKIND_COMPOSITE_TYPE)
			renamed_note(TypeRelationId, get_rel_type_id(object->objectId));
		else if (object->classId == NamespaceRelationId ||
				 (object->classId != RelationRelationId &&
				  OidIsValid(rp_object_schema(object->classId, object->objectId))))
			renamed_note(object->classId, object->objectId);
	}
}

/* Return whether a command changes the name of an object, or the text of its values. */
static bool
changes_names(const Node *statement)
{
	return IsA(statement, RenameStmt) || IsA(statement, AlterObjectSchemaStmt) ||
		   (IsA(statement, AlterEnumStmt) && ((const AlterEnumStmt *) statement)->oldVal != NULL) ||
		   (IsA(statement, AlterTableStmt) &&
			((const AlterTableStmt *) statement)->objtype == OBJECT_TYPE);
}

static void
renamed_note(Oid class_id, Oid object_id)
{
	MemoryContext old = MemoryContextSwitchTo(TopTransactionContext);
	ObjectAddress *object = palloc_object(ObjectAddress);

	ObjectAddressSet(*object, class_id, object_id);
	renamed = lappend(renamed, object);
	MemoryContextSwitchTo(old);
}

/* Add what a command has named besides an object that it has created or altered. */
static void
touched_add(RpWalk *walk, const ObjectAddress *object, bool is_created)
{
	Oid id = rp_accessed_oid(object);
	ListCell *cell;

	if (!is_created && is_unlocked(object))
		(void) rp_walk_add(walk, object->classId, id);
	foreach(cell, rp_dependencies(object->classId, id))
	{
		const FormData_pg_depend *row = lfirst(cell);

		/* a command for a table names only the types of the columns that it changes */
		if (object->classId != RelationRelationId || row->refclassid == NamespaceRelationId ||
			(object->objectSubId == 0 ? is_created : row->objsubid == object->objectSubId))
			(void) rp_walk_add(walk, row->refclassid, row->refobjid);
	}
}

/* The same, for an object that the statement names. */
static void
target_add(RpWalk *walk, const ObjectAddress *object, const Node *statement)
{
	const GrantStmt *grant = (const GrantStmt *) statement;

	/* it names only schemas, and can concern more than the lock table has room for */
	if (IsA(grant, GrantStmt) && grant->targtype == ACL_TARGET_ALL_IN_SCHEMA)
	{
		(void) rp_walk_add(walk, NamespaceRelationId,
						   rp_object_schema(object->classId, object->objectId));
		return;
	}
	touched_add(walk, object, false);
}

void
rp_used_names_lock(const RpOutgoing *command, const List *objects)
{
	const RpTouched *touched = &command->touched;
	RpWalk walk = {0};
	const ObjectAddress *object;
	const ListCell *cell;

	foreach(cell, objects)
		touched_add(&walk, lfirst(cell), list_member_ptr(touched->created, lfirst(cell)));
	foreach(cell, touched->targets)
		target_add(&walk, lfirst(cell), command->statement);
	foreach(cell, touched->formerly_used)
		(void) rp_walk_add(&walk, ((Form_pg_depend) lfirst(cell))->refclassid,
						   ((Form_pg_depend) lfirst(cell))->refobjid);
	while ((object = rp_walk_next(&walk)) != NULL)
	{
		use_lock(object);
		if (was_renamed(command->node, object, command->renames))
			ereport(ERROR, errcode(ERRCODE_OBJECT_IN_USE),
					errmsg("another session has changed the schema at the same time"),
					errdetail("It may have renamed an object or a value that the command uses."),
					errhint("Run the command again."));
		dependencies_add(&walk, object);
	}
	rp_walk_end(&walk);
}

/* Return whether the server can alter an object without a lock on it, or on its relation. */
static bool
is_unlocked(const ObjectAddress *object)
{
	return object->classId == NamespaceRelationId ||
		   (object->classId == TypeRelationId && !type_is_array(object->objectId) &&
			!OidIsValid(get_typ_typrelid(object->objectId)));
}

/* Add what an object uses. A command that uses a table does not name the types of its columns. */
static void
dependencies_add(RpWalk *walk, const ObjectAddress *object)
{
	bool only_schema = object->classId == RelationRelationId &&
					   get_rel_relkind(object->objectId) != RELKIND_COMPOSITE_TYPE;
	ListCell *cell;

	/* the attributes of a row type belong to its relation */
	if (object->classId == TypeRelationId)
		(void) rp_walk_add(walk, RelationRelationId, get_typ_typrelid(object->objectId));
	foreach(cell, rp_dependencies(object->classId, object->objectId))
	{
		const FormData_pg_depend *row = lfirst(cell);

		if (!only_schema || row->refclassid == NamespaceRelationId)
			(void) rp_walk_add(walk, row->refclassid, row->refobjid);
	}
}

/* The server has locked the relations that a command names, but not those of row types. */
static void
use_lock(const ObjectAddress *object)
{
	if (object->classId == RelationRelationId)
		return;
	LockDatabaseObject(object->classId, object->objectId, 0, AccessShareLock);
	if (object->classId == TypeRelationId && OidIsValid(get_typ_typrelid(object->objectId)))
		LockRelationOid(get_typ_typrelid(object->objectId), AccessShareLock);
}

static bool
is_rename_of(const RpRename *rename, const ObjectAddress *object)
{
	return rename->class_id == object->classId && rename->object_id == object->objectId;
}

/* Also returns true if the list is too short to tell. */
static bool
was_renamed(RpNode *node, const ObjectAddress *object, uint64 seen)
{
	const RpRenames *renames = &node->schema->renames;
	bool found;

	LWLockAcquire(&node->schema->lock, LW_SHARED);
	found = renames->lost > seen;
	for (int i = 0; !found && renames->count > seen && i < RP_KEPT_RENAMES; i++)
		found = renames->objects[i].number > seen && is_rename_of(&renames->objects[i], object);
	LWLockRelease(&node->schema->lock);
	return found;
}

/* Note a rename in the entry of its object, or else in the oldest one. The caller has the lock. */
static void
rename_add(RpRenames *renames, const ObjectAddress *object)
{
	RpRename *entry = renames->objects;

	for (int i = 1; i < RP_KEPT_RENAMES && !is_rename_of(entry, object); i++)
	{
		if (is_rename_of(&renames->objects[i], object) ||
			renames->objects[i].number < entry->number)
			entry = &renames->objects[i];
	}
	if (!is_rename_of(entry, object))
		renames->lost = entry->number;
	*entry = (RpRename) {object->classId, object->objectId, renames->count};
}

void
rp_name_locks_xact_event(XactEvent event)
{
	ListCell *cell;

	if (event == XACT_EVENT_COMMIT && renamed != NIL)
	{
		RpRenames *renames = &renaming_node->schema->renames;

		LWLockAcquire(&renaming_node->schema->lock, LW_EXCLUSIVE);
		renames->count++;
		foreach(cell, renamed)
			rename_add(renames, lfirst(cell));
		renames->committing++;
		LWLockRelease(&renaming_node->schema->lock);
		is_committing = true;
	}
	if (event == XACT_EVENT_COMMIT || event == XACT_EVENT_ABORT || event == XACT_EVENT_PREPARE)
		renamed = NIL;
}

void
rp_name_locks_released(void)
{
	RpRenames *renames;

	if (!is_committing)
		return;
	is_committing = false;
	renames = &renaming_node->schema->renames;
	LWLockAcquire(&renaming_node->schema->lock, LW_EXCLUSIVE);
	if (--renames->committing == 0)
		renames->settled = renames->count;
	LWLockRelease(&renaming_node->schema->lock);
}
