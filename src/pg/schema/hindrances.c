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
 * That includes objects that a crash has left behind without a session. There can be more of them
 * than the lock table has room for, so only some stay locked.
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
#include "catalog/pg_authid.h"
#include "catalog/pg_class.h"
#include "miscadmin.h"
#include "port/pg_bitutils.h"
#include "storage/proc.h"
#include "utils/inval.h"
#include "utils/memutils.h"
#include "utils/resowner.h"

#include "schema/hindrances.h"
#include "schema/temporary.h"
#include "support/depend.h"
#include "support/settings.h"

/* The process remembers the locks of so many commands, and forgets the oldest first. */
#define MAX_FAILURES 256

/* The last attempt of a command that has failed. */
typedef struct Failure
{
	P2pOrigin author; /* with xid and number: the command */
	int64 xid;
	int32 number;
	int sqlerrcode;
	List *locks; /* LockInstanceData * */
} Failure;

/* A search for temporary objects. */
typedef struct Clearing
{
	ObjectAddresses *visited;
	List *schemas; /* of the objects that were dropped */
	int ndropped;
} Clearing;

static List *failures = NIL; /* Failure *, in TopMemoryContext */

static Failure *failure_find(const RpSchemaLine *line);
static void failure_forget(Failure *failure);
static bool is_hindered(const Failure *failure);
static ObjectAddress *object_of(const LockInstanceData *lock);
static bool is_temporary(const ObjectAddress *object);
static void users_drop(Clearing *clearing, const ObjectAddress *object);
static void drop_and_unlock(const ObjectAddress *object);
static List *users_of(const ObjectAddress *object);
static ObjectAddress *address_make(Oid class_id, Oid object_id);
static pid_t session_of(Oid schema);

void
rp_hindrances_note(const RpSchemaLine *line, int sqlerrcode)
{
	const LockData *all;
	Failure *failure;
	MemoryContext old;

	failure = failure_find(line);
	if (failure != NULL || list_length(failures) == MAX_FAILURES)
		failure_forget(failure != NULL ? failure : linitial(failures));
	old = MemoryContextSwitchTo(CurTransactionContext);
	all = GetLockStatusData();
	MemoryContextSwitchTo(TopMemoryContext);
	failure = palloc_object(Failure);
	*failure = (Failure) {line->author, line->xid, line->number, sqlerrcode, NIL};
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
	Clearing clearing = {0};
	ListCell *cell;

	if (failure == NULL || !is_hindered(failure))
		return NIL;
	clearing.visited = new_object_addresses();
	foreach(cell, failure->locks)
	{
		const LockInstanceData *lock = lfirst(cell);
		const ObjectAddress *object = object_of(lock);
		LOCKMODE mode = pg_leftmost_one_pos32(lock->holdMask | 1);

		if (is_temporary(object))
			users_drop(&clearing, object);
		else if (mode >= ShareLock && users_of(object) != NIL)
		{
			/* the command changes this object; the lock keeps new users away */
			(void) LockAcquire(&lock->locktag, mode, false, false);
			AcceptInvalidationMessages();
			users_drop(&clearing, object);
		}
	}
	return clearing.schemas;
}

/*
 * Return whether temporary objects can be the cause of a failure. The server either refuses the
 * command because of a dependent object, or does not expect that object, or works on it.
 */
static bool
is_hindered(const Failure *failure)
{
	ListCell *cell;

	if (failure->sqlerrcode == ERRCODE_DEPENDENT_OBJECTS_STILL_EXIST ||
		failure->sqlerrcode == ERRCODE_FEATURE_NOT_SUPPORTED ||
		failure->sqlerrcode == ERRCODE_INTERNAL_ERROR)
		return true;
	foreach(cell, failure->locks)
	{
		if (is_temporary(object_of(lfirst(cell))))
			return true;
	}
	return false;
}

static ObjectAddress *
object_of(const LockInstanceData *lock)
{
	const LOCKTAG *tag = &lock->locktag;

	return tag->locktag_type == LOCKTAG_RELATION
			   ? address_make(RelationRelationId, tag->locktag_field2)
			   : address_make(tag->locktag_field2, tag->locktag_field3);
}

static bool
is_temporary(const ObjectAddress *object)
{
	Oid schema;

	(void) rp_temporary_root(object, &schema);
	return OidIsValid(schema);
}

/* Drop an object if it is temporary, and otherwise its temporary users. */
static void
users_drop(Clearing *clearing, const ObjectAddress *object)
{
	ObjectAddress root;
	Oid schema;
	ListCell *cell;

	if (!rp_object_visit(clearing->visited, object->classId, object->objectId))
		return;
	root = rp_temporary_root(object, &schema);
	if (!OidIsValid(schema))
	{
		foreach(cell, users_of(object))
			users_drop(clearing, lfirst(cell));
		return;
	}
	/* the administrator lets no session be terminated */
	if (rp_blocker_timeout_ms == 0 && session_of(schema) != 0)
		return;
	AcquireDeletionLock(&root, 0);
	/* its session may have dropped it just now */
	if (rp_dependencies(root.classId, root.objectId) != NIL)
	{
		drop_and_unlock(&root);
		clearing->schemas = list_append_unique_oid(clearing->schemas, schema);
	}
	/* the lock lets the session wait for our commit before it drops its other objects */
	if (++clearing->ndropped > max_locks_per_xact)
		ReleaseDeletionLock(&root);
}

/* Drop a temporary object with all that depends on it, and release the locks that this takes. */
static void
drop_and_unlock(const ObjectAddress *object)
{
	ResourceOwner outer = CurrentResourceOwner;
	ResourceOwner owner = ResourceOwnerCreate(outer, "replp2p temporary object");

	CurrentResourceOwner = owner;
	performDeletion(object, DROP_CASCADE, PERFORM_DELETION_INTERNAL | PERFORM_DELETION_QUIETLY);
	CurrentResourceOwner = outer;
	ResourceOwnerRelease(owner, RESOURCE_RELEASE_BEFORE_LOCKS, false, false);
	ResourceOwnerRelease(owner, RESOURCE_RELEASE_LOCKS, false, false);
	ResourceOwnerRelease(owner, RESOURCE_RELEASE_AFTER_LOCKS, false, false);
	ResourceOwnerDelete(owner);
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
