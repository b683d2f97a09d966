/*
 * failure_cause.c
 *	  Names what only this node has, and what prevents a schema change of another node.
 *
 * Every role can create a temporary view of a table, or a temporary column of a type. The server
 * then refuses to drop or alter that table or type. Likewise, each node has its own rows in an
 * unlogged table, and these can violate a new constraint. The origin of the command could not see
 * either. This file removes nothing: it finds the session or the table, and writes a hint. The
 * callers retry the command, and node/lifecycle/blockers.c ends a session that stays idle.
 *
 * An error does not always name its cause. But the locks of the failed attempt show which objects
 * the command has worked on. They are noted before the abort, and examined after it, when the
 * catalogs can be read again.
 *
 * A session can be ended for what is found here. So a temporary object counts only if the error
 * is of a kind that such an object causes, and if the command has locked it or the error names its
 * schema. That it depends on a table of the command is not enough.
 *
 * Called by run.c, receive.c and pending.c, and by join/differences/replay.c.
 */
#include "postgres.h"

#include "access/table.h"
#include "access/tableam.h"
#include "catalog/namespace.h"
#include "catalog/pg_authid.h"
#include "catalog/pg_class.h"
#include "catalog/pg_namespace.h"
#include "catalog/pg_type.h"
#include "miscadmin.h"
#include "port/pg_bitutils.h"
#include "storage/lmgr.h"
#include "storage/lock.h"
#include "storage/lwlock.h"
#include "storage/proc.h"
#include "storage/procarray.h"
#include "utils/acl.h"
#include "utils/lsyscache.h"
#include "utils/memutils.h"
#include "utils/snapmgr.h"

#include "query/catalog.h"
#include "schema/run/failure_cause.h"
#include "schema/temporary.h"
#include "server/compat_tables.h"
#include "server/processes.h"
#include "support/depend.h"

/* An object that a failed command had locked. */
typedef struct Locked
{
	ObjectAddress object;
	LOCKMODE mode; /* the strongest one */
} Locked;

/* The last command that has failed in this process. */
static struct
{
	MemoryContext memory;
	char *message; /* of its error; NULL: none has failed */
	char role[NAMEDATALEN];
	bool is_reassign;
	List *locks; /* Locked * */
} last;

static List *temporary_objects(const ErrorData *error);
static List *temporary_users(const Locked *locked, const ErrorData *error);
static List *users_of(const ObjectAddress *object);
static void temporary_add(RpFailureCause *cause, const ObjectAddress *object);
static RpFailureCause rows_find(const ErrorData *error, const List *locks);
static bool has_unlogged_rows(Oid table);

void
rp_failure_cause_note(const RpSchemaEntry *entry)
{
	MemoryContext old;
	const LockData *all;

	if (last.memory == NULL)
		last.memory =
			AllocSetContextCreate(TopMemoryContext, "replp2p failure cause", ALLOCSET_SMALL_SIZES);
	last.message = NULL;
	last.locks = NIL;
	MemoryContextReset(last.memory);
	old = MemoryContextSwitchTo(CurTransactionContext);
	/* the error can have left a partition of the lock table locked; the abort would do this next */
	LWLockReleaseAll();
	all = GetLockStatusData();
	MemoryContextSwitchTo(last.memory);
	for (int i = 0; i < all->nelements; i++)
	{
		const LockInstanceData *lock = &all->locks[i];
		const LOCKTAG *tag = &lock->locktag;
		Locked *locked;

		if (lock->pid != MyProcPid ||
			(tag->locktag_type != LOCKTAG_RELATION && tag->locktag_type != LOCKTAG_OBJECT))
			continue;
		locked = palloc_object(Locked);
		locked->object = tag->locktag_type == LOCKTAG_RELATION
							 ? (ObjectAddress) {RelationRelationId, tag->locktag_field2}
							 : (ObjectAddress) {tag->locktag_field2, tag->locktag_field3};
		locked->mode = pg_leftmost_one_pos32(lock->holdMask | 1);
		last.locks = lappend(last.locks, locked);
	}
	strlcpy(last.role, entry->context.role, NAMEDATALEN);
	last.is_reassign = IsA(entry->raw->stmt, ReassignOwnedStmt);
	last.message = CopyErrorData()->message;
	MemoryContextSwitchTo(old);
}

RpFailureCause
rp_failure_cause_find(const ErrorData *error)
{
	/* an error can also come from our own checks, before or after the command */
	bool is_noted =
		last.message != NULL && error->message != NULL && strcmp(last.message, error->message) == 0;
	RpFailureCause cause = {RP_CAUSE_NONE};
	const ListCell *cell;
	const List *objects = is_noted ? temporary_objects(error) : NIL;

	foreach(cell, objects)
		temporary_add(&cause, lfirst(cell));
	return cause.kind != RP_CAUSE_NONE ? cause : rows_find(error, is_noted ? last.locks : NIL);
}

/* REASSIGN OWNED of an ordinary role fails for a temporary function or type, and locks neither. */
static List *
reassigned_objects(const char *message)
{
	const char *const denial = "permission denied for schema ";
	Oid schema = strncmp(message, denial, strlen(denial)) == 0
					 ? get_namespace_oid(message + strlen(denial), true)
					 : InvalidOid;

	return isAnyTempNamespace(schema) ? users_of(&(ObjectAddress) {NamespaceRelationId, schema})
									  : NIL;
}

/* Return the temporary schema with which an object ends, or InvalidOid. */
static Oid
temporary_schema(const ObjectAddress *object)
{
	ObjectAddress root;
	Oid schema;

	return rp_temporary_root(object, &root, &schema) != RP_NOT_TEMPORARY ? schema : InvalidOid;
}

/* Return the temporary objects that have made the last command fail: ObjectAddress *. */
static List *
temporary_objects(const ErrorData *error)
{
	Oid role = get_role_oid(last.role, true);
	List *objects = NIL;
	ListCell *cell;

	if (last.is_reassign && error->sqlerrcode == ERRCODE_INSUFFICIENT_PRIVILEGE)
		return reassigned_objects(error->message);
	if (error->sqlerrcode != ERRCODE_DEPENDENT_OBJECTS_STILL_EXIST &&
		error->sqlerrcode != ERRCODE_FEATURE_NOT_SUPPORTED)
		return NIL;
	foreach(cell, last.locks)
	{
		Locked *locked = lfirst(cell);

		if (!OidIsValid(temporary_schema(&locked->object)))
			objects = list_concat(objects, temporary_users(locked, error));
		/* code that the command runs can take a weak lock on any relation */
		else if (locked->mode >= ShareLock || rp_depends_on_role(&locked->object, role))
			objects = lappend(objects, &locked->object);
	}
	return objects;
}

/* Return the temporary users of a permanent object for which the server has refused to change it.
 */
static List *
temporary_users(const Locked *locked, const ErrorData *error)
{
	const ObjectAddress *object = &locked->object;
	bool is_composite = object->classId == RelationRelationId &&
						get_rel_relkind(object->objectId) == RELKIND_COMPOSITE_TYPE;
	List *users = NIL;
	ListCell *cell;

	if (locked->mode != AccessExclusiveLock)
		return NIL;
	foreach(cell, users_of(object))
	{
		const ObjectAddress *user = lfirst(cell);
		const char *schema = get_namespace_name(temporary_schema(user));

		if (schema == NULL)
			continue;
		/* the error for a typed table has no detail */
		if (error->detail != NULL ? strstr(error->detail, psprintf("%s.", schema)) != NULL
								  : is_composite && user->classId == RelationRelationId)
			users = lappend(users, lfirst(cell));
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

/* Return the objects of this database that depend on an object directly: ObjectAddress *. */
static List *
users_of(const ObjectAddress *object)
{
	List *rows = rp_dependents(object->classId, object->objectId);
	List *users = NIL;
	ListCell *cell;

	foreach(cell, object->classId == AuthIdRelationId ? rp_role_dependents(object->objectId) : NIL)
	{
		const FormData_pg_shdepend *row = lfirst(cell);

		if (row->dbid == MyDatabaseId)
			users = lappend(users, address_make(row->classid, row->objid));
	}
	/* objects depend on a composite type, but commands lock its relation */
	if (object->classId == RelationRelationId &&
		get_rel_relkind(object->objectId) == RELKIND_COMPOSITE_TYPE)
		rows = list_concat(rows, rp_dependents(TypeRelationId, get_rel_type_id(object->objectId)));
	foreach(cell, rows)
	{
		const FormData_pg_depend *row = lfirst(cell);

		users = lappend(users, address_make(row->classid, row->objid));
	}
	return users;
}

/* Add the session of a temporary object. The hint names only the first object. */
static void
temporary_add(RpFailureCause *cause, const ObjectAddress *object)
{
	ObjectAddress root;
	Oid schema;
	const char *name;
	pid_t pid;

	if (rp_temporary_root(object, &root, &schema) == RP_NOT_TEMPORARY)
		return;
	pid = rp_temporary_schema_user(schema);
	if (pid != 0)
		cause->sessions = list_append_unique_int(cause->sessions, pid);
	if (cause->hint != NULL || (name = getObjectIdentity(&root, true)) == NULL)
		return;
	cause->kind = RP_CAUSE_TEMPORARY;
	if (pid != 0)
		cause->hint =
			psprintf("The session with PID %d has the temporary object %s, which prevents a schema "
					 "change. Wait until it drops the object, or end the session: "
					 "SELECT pg_terminate_backend(%d)",
					 (int) pid, name, (int) pid);
	else
		cause->hint =
			psprintf("A session that has ended has left a temporary object, which prevents a "
					 "schema change. Drop it on this node: "
					 "SET replp2p.replicate_ddl = off; DROP %s %s CASCADE",
					 getObjectTypeDescription(&root, true), name);
}

static RpFailureCause
rows_cause(RpFailureCauseKind kind, Oid table)
{
	return (RpFailureCause) {
		kind, NIL,
		psprintf(
			"Rows that only this node has in unlogged table \"%s\" %s a schema change. Correct "
			"them. If you need no row of the table, delete all of them on this node: "
			"DELETE FROM ONLY %s",
			get_rel_name(table), kind == RP_CAUSE_ROWS ? "prevent" : "may prevent",
			rp_relation_name(table))};
}

/* Find the unlogged table that an error names. An error of a conversion or a condition names none.
 */
static RpFailureCause
rows_find(const ErrorData *error, const List *locks)
{
	int category = ERRCODE_TO_CATEGORY(error->sqlerrcode);
	const ListCell *cell;

	if (error->schema_name != NULL && error->table_name != NULL)
	{
		Oid table =
			get_relname_relid(error->table_name, get_namespace_oid(error->schema_name, true));

		if (has_unlogged_rows(table))
			return rows_cause(RP_CAUSE_ROWS, table);
	}
	else if (category == ERRCODE_DATA_EXCEPTION ||
			 category == ERRCODE_INTEGRITY_CONSTRAINT_VIOLATION ||
			 category == ERRCODE_FEATURE_NOT_SUPPORTED || category == ERRCODE_PLPGSQL_ERROR)
	{
		foreach(cell, locks)
		{
			const Locked *locked = lfirst(cell);

			if (locked->object.classId == RelationRelationId && locked->mode >= ShareLock &&
				has_unlogged_rows(locked->object.objectId))
				return rows_cause(RP_CAUSE_MAYBE_ROWS, locked->object.objectId);
		}
	}
	return (RpFailureCause) {RP_CAUSE_NONE};
}

/* Return whether a relation is an unlogged table with rows. Returns false while it is locked. */
static bool
has_unlogged_rows(Oid table)
{
	Relation rel;
	Snapshot snapshot;
	TableScanDesc scan;
	TupleTableSlot *row;
	bool found;

	if (!OidIsValid(table) || !ConditionalLockRelationOid(table, AccessShareLock) ||
		get_rel_relkind(table) != RELKIND_RELATION ||
		get_rel_persistence(table) != RELPERSISTENCE_UNLOGGED)
		return false;
	rel = table_open(table, NoLock);
	snapshot = RegisterSnapshot(GetLatestSnapshot());
	scan = rp_table_scan_begin(rel, snapshot);
	row = table_slot_create(rel, NULL);
	found = table_scan_getnextslot(scan, ForwardScanDirection, row);
	ExecDropSingleTupleTableSlot(row);
	table_endscan(scan);
	UnregisterSnapshot(snapshot);
	table_close(rel, NoLock);
	return found;
}

const char *
rp_command_hint(const ErrorData *error)
{
	if (error->hint != NULL)
		return error->hint;
	if (error->sqlerrcode == ERRCODE_UNIQUE_VIOLATION ||
		error->sqlerrcode == ERRCODE_EXCLUSION_VIOLATION)
		return "Give one of the rows another value on this node, or delete it. "
			   "The command is then run automatically.";
	if (error->sqlerrcode == ERRCODE_LOCK_NOT_AVAILABLE)
		return "A client has a lock that the command needs. replp2p.health() names it. "
			   "The command is retried automatically.";
	if (error->message_id != NULL && strcmp(error->message_id, "role \"%s\" does not exist") == 0)
		return "Run CREATE ROLE on this node, with replp2p.replicate_roles set to \"off\". "
			   "The command is then run automatically.";
	if (error->sqlerrcode == ERRCODE_INSUFFICIENT_PRIVILEGE)
		return "Grant the missing privilege on this node, with replp2p.replicate_ddl set to "
			   "\"off\". The command is then run automatically.";
	return "Remove the cause on this node, or run the command here in another way, with "
		   "replp2p.replicate_ddl set to \"off\". Replication then continues automatically.";
}
