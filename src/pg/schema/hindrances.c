/*
 * hindrances.c
 *	  Temporary objects that prevent a schema change of another node.
 *
 * Every role can create a temporary view of a table, or a temporary column of a type. The server
 * then refuses to drop or alter that table or type. But the command has committed on its own node,
 * and rows wait for it. So the temporary objects must go, as queries must on a hot standby.
 *
 * This file knows no kind of command. The locks of the failed attempt show which objects the
 * command has worked on. The next attempt first drops the temporary objects that depend on these.
 * That includes objects that a crash has left behind without a session.
 *
 * If the command fails again, the abort restores the objects. If it succeeds, their sessions are
 * terminated before the commit. Otherwise a statement for a temporary table could reach a
 * permanent table of the same name.
 *
 * Called by line.c.
 */
#include "postgres.h"

#include <signal.h>

#include "access/xact.h"
#include "catalog/namespace.h"
#include "catalog/pg_authid.h"
#include "catalog/pg_class.h"
#include "miscadmin.h"
#include "port/pg_bitutils.h"
#include "storage/proc.h"
#include "utils/inval.h"
#include "utils/lsyscache.h"
#include "utils/memutils.h"

#include "schema/hindrances.h"
#include "schema/temporary.h"
#include "support/depend.h"
#include "support/settings.h"

/* The process remembers the locks of so many commands, and forgets the oldest first. */
#define MAX_FAILURES 256

/* The last attempt of a command that other objects have prevented. */
typedef struct Failure
{
	P2pOrigin author; /* with xid and number: the command */
	int64 xid;
	int32 number;
	List *locks; /* LockInstanceData * */
} Failure;

static List *failures = NIL; /* Failure *, in TopMemoryContext */

static Failure *failure_find(const RpSchemaLine *line);
static void failure_forget(Failure *failure);
static List *locked_objects(const Failure *failure);
static List *users_drop(const ObjectAddress *object, ObjectAddresses *visited, List *schemas);
static List *users_of(const ObjectAddress *object);
static ObjectAddress *address_make(Oid class_id, Oid object_id);
static pid_t session_of(Oid schema);

void
rp_hindrances_note(const RpSchemaLine *line, int sqlerrcode)
{
	const LockData *all;
	Failure *failure;
	MemoryContext old;

	if (sqlerrcode != ERRCODE_DEPENDENT_OBJECTS_STILL_EXIST &&
		sqlerrcode != ERRCODE_FEATURE_NOT_SUPPORTED)
		return;
	failure = failure_find(line);
	if (failure != NULL || list_length(failures) == MAX_FAILURES)
		failure_forget(failure != NULL ? failure : linitial(failures));
	old = MemoryContextSwitchTo(CurTransactionContext);
	all = GetLockStatusData();
	MemoryContextSwitchTo(TopMemoryContext);
	failure = palloc_object(Failure);
	*failure = (Failure) {line->author, line->xid, line->number, NIL};
	for (int i = 0; i < all->nelements; i++)
	{
		const LockInstanceData *lock = &all->locks[i];

		if (lock->pid == MyProcPid && (lock->locktag.locktag_type == LOCKTAG_RELATION ||
									   lock->locktag.locktag_type == LOCKTAG_OBJECT))
			failure->locks =
				lappend(failure->locks, memcpy(palloc(sizeof(*lock)), lock, sizeof(*lock)));
	}
	failures = lappend(failures, failure);
	MemoryContextSwitchTo(old);
}

static Failure *
failure_find(const RpSchemaLine *line)
{
	ListCell *cell;

	foreach(cell, failures)
	{
		Failure *failure = lfirst(cell);

		if (failure->xid == line->xid && failure->number == line->number &&
			p2p_origin_equal(&failure->author, &line->author))
			return failure;
	}
	return NULL;
}

static void
failure_forget(Failure *failure)
{
	failures = list_delete_ptr(failures, failure);
	list_free_deep(failure->locks);
	pfree(failure);
}

List *
rp_hindrances_drop(const RpSchemaLine *line)
{
	const Failure *failure = failure_find(line);
	ObjectAddresses *visited;
	List *schemas = NIL;
	ListCell *cell;

	if (failure == NULL)
		return NIL;
	visited = new_object_addresses();
	foreach(cell, locked_objects(failure))
		schemas = users_drop(lfirst(cell), visited, schemas);
	return schemas;
}

/*
 * Return the objects that the attempt has locked to change them, and the temporary relations that
 * it has opened: ObjectAddress *. Take the locks again, so that the objects get no new users.
 */
static List *
locked_objects(const Failure *failure)
{
	List *objects = NIL;
	ListCell *cell;

	foreach(cell, failure->locks)
	{
		const LockInstanceData *lock = lfirst(cell);
		const LOCKTAG *tag = &lock->locktag;
		bool is_relation = tag->locktag_type == LOCKTAG_RELATION;
		LOCKMODE mode = pg_leftmost_one_pos32(lock->holdMask | 1);

		if (mode < ShareLock &&
			!(is_relation && isAnyTempNamespace(get_rel_namespace(tag->locktag_field2))))
			continue;
		(void) LockAcquire(tag, mode, false, false);
		objects =
			lappend(objects, is_relation ? address_make(RelationRelationId, tag->locktag_field2)
										 : address_make(tag->locktag_field2, tag->locktag_field3));
	}
	AcceptInvalidationMessages();
	return objects;
}

/* Drop an object if it is temporary, and otherwise its temporary users. Add their schemas. */
static List *
users_drop(const ObjectAddress *object, ObjectAddresses *visited, List *schemas)
{
	ObjectAddress root;
	Oid schema;
	ListCell *cell;

	if (!rp_object_visit(visited, object->classId, object->objectId))
		return schemas;
	root = rp_temporary_root(object, &schema);
	if (!OidIsValid(schema))
	{
		foreach(cell, users_of(object))
			schemas = users_drop(lfirst(cell), visited, schemas);
		return schemas;
	}
	/* the administrator lets no session be terminated */
	if (rp_blocker_timeout_ms == 0 && session_of(schema) != 0)
		return schemas;
	AcquireDeletionLock(&root, 0);
	if (rp_dependencies(root.classId, root.objectId) == NIL)
		return schemas; /* its session has just dropped it */
	performDeletion(&root, DROP_CASCADE, PERFORM_DELETION_INTERNAL | PERFORM_DELETION_QUIETLY);
	return list_append_unique_oid(schemas, schema);
}

/* Return the objects of this database that depend on an object directly: ObjectAddress *. */
static List *
users_of(const ObjectAddress *object)
{
	List *users = NIL;
	ListCell *cell;

	if (object->classId == AuthIdRelationId)
	{
		foreach(cell, rp_role_dependents(object->objectId))
		{
			const FormData_pg_shdepend *row = lfirst(cell);

			if (row->dbid == MyDatabaseId)
				users = lappend(users, address_make(row->classid, row->objid));
		}
	}
	foreach(cell, rp_dependents(object->classId, object->objectId))
	{
		const FormData_pg_depend *row = lfirst(cell);

		users = lappend(users, address_make(row->classid, row->objid));
	}
	return users;
}

static ObjectAddress *
address_make(Oid class_id, Oid object_id)
{
	ObjectAddress *object = palloc_object(ObjectAddress);

	ObjectAddressSet(*object, class_id, object_id);
	return object;
}

void
rp_hindrances_terminate(const List *schemas)
{
	ListCell *cell;

	foreach(cell, schemas)
	{
		pid_t pid = session_of(lfirst_oid(cell));

		if (pid == 0)
			continue;
		ereport(LOG,
				errmsg("terminating session with PID %d, whose temporary objects prevent a schema"
					   " change of another node",
					   (int) pid),
				errhint("If replp2p.blocker_timeout is 0, the schema change waits instead."));
		(void) kill(pid, SIGTERM);
	}
}

/* Return the other process that has this temporary schema, or 0. */
static pid_t
session_of(Oid schema)
{
	for (uint32 i = 0; i < ProcGlobal->allProcCount; i++)
	{
		const volatile PGPROC *proc = &ProcGlobal->allProcs[i];
		pid_t pid = proc->pid;

		if (pid != 0 && pid != MyProcPid && proc->databaseId == MyDatabaseId &&
			proc->tempNamespaceId == schema)
			return pid;
	}
	return 0;
}
