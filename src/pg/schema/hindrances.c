/*
 * hindrances.c
 *	  Temporary objects that prevent a schema change of another node.
 *
 * Every role can create a temporary view of a table, or a temporary column of a type. The server
 * then refuses to drop or alter that table or type. But the command has committed on its own node,
 * and rows wait for it. So the temporary objects must go, as queries must on a hot standby.
 *
 * The locks of the failed attempt show which objects the command has worked on. Only REASSIGN
 * OWNED and ALTER DOMAIN need more. The next attempt first drops the temporary objects that depend
 * on these. That includes objects that a crash has left behind without a session. There can be more
 * of them than the lock table has room for, so only some stay locked. They can depend on each other
 * in a chain or cycle that is too long for the server's recursion, so they are dropped one by one.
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
#include "catalog/dependency.h"
#include "catalog/pg_authid.h"
#include "catalog/pg_class.h"
#include "catalog/pg_type.h"
#include "miscadmin.h"
#include "nodes/makefuncs.h"
#include "parser/parse_type.h"
#include "port/pg_bitutils.h"
#include "storage/lmgr.h"
#include "storage/proc.h"
#include "storage/procarray.h"
#include "utils/acl.h"
#include "utils/inval.h"
#include "utils/lsyscache.h"
#include "utils/memutils.h"
#include "utils/resowner.h"

#include "schema/drop_owned.h"
#include "schema/hindrances.h"
#include "schema/temporary.h"
#include "support/depend.h"
#include "support/hash_table.h"
#include "support/owner.h"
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

/* A depth-first search through the objects that depend on others. */
typedef struct Clearing
{
	HTAB *visited; /* ObjectAddress */
	List *stack;   /* Visit * */
	List *schemas; /* of the objects that were dropped */
	int ndropped;
} Clearing;

/* An object on the stack. */
typedef struct Visit
{
	ObjectAddress object;
	ObjectAddress root; /* see rp_temporary_root() */
	Oid schema;         /* of the root; invalid if the object is not temporary */
	List *users;        /* ObjectAddress *: those that are still to be visited */
} Visit;

static List *failures = NIL; /* Failure *, in TopMemoryContext */

static Failure *failure_find(const RpSchemaLine *line);
static void failure_forget(Failure *failure);
static bool is_hindered(const RpSchemaLine *line, const Failure *failure);
static ObjectAddress *object_of(const LockInstanceData *lock);
static bool is_temporary(const ObjectAddress *object);
static void users_drop(Clearing *clearing, const ObjectAddress *object);
static void visit_begin(Clearing *clearing, const ObjectAddress *object);
static bool may_drop(Oid schema);
static bool is_same(const ObjectAddress *a, const ObjectAddress *b);
static void cycles_break(const Clearing *clearing, const Visit *visit);
static void root_drop(Clearing *clearing, const Visit *visit);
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

bool
rp_hindrances_are_suspected(const RpSchemaLine *line)
{
	const Failure *failure = failure_find(line);

	return failure != NULL && is_hindered(line, failure);
}

/*
 * Return whether a command has the right to change an object. A lock does not prove that, because
 * the command can run code of users.
 */
static bool
is_in_reach(const RpSchemaLine *line, const ObjectAddress *object)
{
	if (object->classId == AuthIdRelationId)
		return rp_command_is_about_roles(line->raw->stmt);
	return rp_depends_on_role(object, rp_circumstances_role(&line->circumstances));
}

/* Drop the temporary objects that REASSIGN OWNED would change. It locks only the relations. */
static void
reassigned_drop(Clearing *clearing, const RpSchemaLine *line)
{
	Oid author = rp_circumstances_role(&line->circumstances);
	const ListCell *named;
	const ListCell *cell;

	foreach(named, rp_owned_by(line->raw->stmt, author))
	{
		Oid role = lfirst_oid(named);

		foreach(cell, has_privs_of_role(author, role) ? rp_role_dependents(role) : NIL)
		{
			const FormData_pg_shdepend *row = lfirst(cell);
			const ObjectAddress *object = address_make(row->classid, row->objid);

			if (row->dbid == MyDatabaseId && row->deptype == SHARED_DEPENDENCY_OWNER &&
				is_temporary(object))
				users_drop(clearing, object);
		}
	}
}

/* Drop the temporary users of the domain in ALTER DOMAIN. Its locks do not show the domain. */
static void
domain_users_drop(Clearing *clearing, const RpSchemaLine *line)
{
	List *name = castNode(AlterDomainStmt, line->raw->stmt)->typeName;
	RpOwner before;
	int level = rp_circumstances_begin(&line->circumstances, NULL, &before);
	Oid domain = LookupTypeNameOid(NULL, makeTypeNameFromNameList(name), true);
	const ObjectAddress *object = address_make(TypeRelationId, domain);

	rp_circumstances_end(level, &before);
	if (OidIsValid(domain) && is_in_reach(line, object))
		users_drop(clearing, object);
}

List *
rp_hindrances_drop(const RpSchemaLine *line)
{
	const Failure *failure = failure_find(line);
	Clearing clearing = {0};
	ListCell *cell;

	if (failure == NULL || !is_hindered(line, failure))
		return NIL;
	clearing.visited = rp_hash_make("replp2p hindrances", CurrentMemoryContext, 64,
									sizeof(ObjectAddress), sizeof(ObjectAddress));
	if (IsA(line->raw->stmt, ReassignOwnedStmt))
		reassigned_drop(&clearing, line);
	if (IsA(line->raw->stmt, AlterDomainStmt))
		domain_users_drop(&clearing, line);
	foreach(cell, failure->locks)
	{
		const LockInstanceData *lock = lfirst(cell);
		const ObjectAddress *object = object_of(lock);
		LOCKMODE mode = pg_leftmost_one_pos32(lock->holdMask | 1);

		if (!is_in_reach(line, object))
			continue;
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
is_hindered(const RpSchemaLine *line, const Failure *failure)
{
	ListCell *cell;

	if (failure->sqlerrcode == ERRCODE_DEPENDENT_OBJECTS_STILL_EXIST ||
		failure->sqlerrcode == ERRCODE_FEATURE_NOT_SUPPORTED ||
		failure->sqlerrcode == ERRCODE_INTERNAL_ERROR ||
		failure->sqlerrcode == ERRCODE_STATEMENT_TOO_COMPLEX ||
		(IsA(line->raw->stmt, ReassignOwnedStmt) &&
		 failure->sqlerrcode == ERRCODE_INSUFFICIENT_PRIVILEGE))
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
	ObjectAddress root;
	Oid schema;

	return rp_temporary_root(object, &root, &schema) != RP_NOT_TEMPORARY;
}

/*
 * Drop the temporary objects among an object and all that depend on it, the dependent ones first.
 */
static void
users_drop(Clearing *clearing, const ObjectAddress *object)
{
	visit_begin(clearing, object);
	while (clearing->stack != NIL)
	{
		Visit *visit = llast(clearing->stack);

		CHECK_FOR_INTERRUPTS();
		if (visit->users != NIL)
		{
			const ObjectAddress *user = llast(visit->users);

			visit->users = list_delete_last(visit->users);
			visit_begin(clearing, user);
			continue;
		}
		clearing->stack = list_delete_last(clearing->stack);
		if (!OidIsValid(visit->schema))
			continue;
		cycles_break(clearing, visit);
		if (is_same(&visit->root, &visit->object))
			root_drop(clearing, visit);
	}
}

/* Put an object on the stack, unless it has been there. */
static void
visit_begin(Clearing *clearing, const ObjectAddress *object)
{
	ObjectAddress root;
	Oid schema;
	RpTemporary kind;
	Visit *visit;
	bool found;

	(void) hash_search(clearing->visited, object, HASH_ENTER, &found);
	if (found)
		return;
	kind = rp_temporary_root(object, &root, &schema);
	if (kind != RP_NOT_TEMPORARY && !may_drop(schema))
		return;
	/* a new column locks only its own type, and not the domain or table from which that derives */
	if (kind == RP_NOT_TEMPORARY && object->classId == TypeRelationId)
		LockDatabaseObject(TypeRelationId, object->objectId, 0, AccessExclusiveLock);
	visit = palloc0_object(Visit);
	visit->object = *object;
	visit->root = root;
	visit->schema = schema;
	visit->users = users_of(object);
	clearing->stack = lappend(clearing->stack, visit);
	if (kind != RP_NOT_TEMPORARY && !is_same(&root, object))
		visit->users = lcons(address_make(root.classId, root.objectId), visit->users);
}

/* With replp2p.blocker_timeout = 0, the administrator lets no session be terminated. */
static bool
may_drop(Oid schema)
{
	return rp_blocker_timeout_ms != 0 || session_of(schema) == 0;
}

static bool
is_same(const ObjectAddress *a, const ObjectAddress *b)
{
	return a->classId == b->classId && a->objectId == b->objectId;
}

/*
 * The visit of an object is complete. If it still has a temporary user, both are in a cycle, and
 * that user is dropped later. Remove its dependency, or the server would drop the whole cycle at
 * once.
 */
static void
cycles_break(const Clearing *clearing, const Visit *visit)
{
	const ObjectAddress *object = &visit->object;
	ListCell *cell;

	foreach(cell, rp_dependents(object->classId, object->objectId))
	{
		const FormData_pg_depend *row = lfirst(cell);
		const ObjectAddress *user = address_make(row->classid, row->objid);
		ObjectAddress root;
		Oid schema;

		if (row->deptype != DEPENDENCY_NORMAL ||
			hash_search(clearing->visited, user, HASH_FIND, NULL) == NULL ||
			rp_temporary_root(user, &root, &schema) != RP_IS_TEMPORARY ||
			is_same(&root, &visit->root) || !may_drop(schema))
			continue;
		deleteDependencyRecordsForSpecific(user->classId, user->objectId, DEPENDENCY_NORMAL,
										   object->classId, object->objectId);
		CommandCounterIncrement();
	}
}

/* Drop an object that is in a temporary schema. */
static void
root_drop(Clearing *clearing, const Visit *visit)
{
	const ObjectAddress *root = &visit->object;

	AcquireDeletionLock(root, 0);
	/* its session may have dropped it just now */
	if (rp_dependencies(root->classId, root->objectId) != NIL)
		drop_and_unlock(root);
	clearing->schemas = list_append_unique_oid(clearing->schemas, visit->schema);
	/* the lock lets the session wait for our commit before it drops its other objects */
	if (++clearing->ndropped > max_locks_per_xact)
		ReleaseDeletionLock(root);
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
	/* unlike a table, this relation depends on its type */
	if (object->classId == RelationRelationId &&
		get_rel_relkind(object->objectId) == RELKIND_COMPOSITE_TYPE)
		users = list_make1(address_make(TypeRelationId, get_rel_type_id(object->objectId)));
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

/*
 * Return the other process that has this temporary schema, or 0. The PGPROC of a process that has
 * exited keeps its schema and, before PostgreSQL 17, its pid.
 */
static pid_t
session_of(Oid schema)
{
	for (uint32 i = 0; i < ProcGlobal->allProcCount; i++)
	{
		const volatile PGPROC *proc = &ProcGlobal->allProcs[i];
		pid_t pid = proc->pid;

		if (pid != 0 && pid != MyProcPid && proc->databaseId == MyDatabaseId &&
			proc->tempNamespaceId == schema && BackendPidGetProc(pid) == proc)
			return pid;
	}
	return 0;
}
