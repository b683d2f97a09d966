/*
 * members.c
 *	  Loads this node's status and members from the catalog into shared memory.
 *
 *	  replp2p.local_node  ->  RpNode.status, group, group_name
 *	  replp2p.members     ->  RpNode.members[slot]
 *
 * The tables are authoritative. Shared memory caches them for workers and commit paths, which must
 * not run queries. A transaction that changes the tables calls rp_members_changed(). Its commit
 * increments wanted_generation, and the gossip worker then calls rp_members_load(). Every other
 * worker calls it when it starts. Apply also calls it when it sees a new generation, and the
 * sponsor of a join calls it after the admission.
 *
 * Loads can overlap. Each reads wanted_generation before it takes its snapshot, and does not
 * overwrite data of a later generation.
 *
 * The status of a node changes as follows:
 *
 *	  creating -> active -> leaving -> gone
 *	  joining -> catchup -> active
 *	  active -> rewinding -> active
 *	  active -> evicted -> leaving
 *
 * Locks: RpNode.lock exclusively while data is copied to shared memory, and the locks of
 * subjects inside it. None is held during SPI.
 */
#include "postgres.h"

#include "access/xact.h"
#include "access/xlog.h"
#include "catalog/pg_type.h"
#include "miscadmin.h"
#include "replication/origin.h"
#include "storage/lmgr.h"
#include "utils/builtins.h"
#include "utils/syscache.h"

#include "link/linkage.h"
#include "membership/applied_vector.h"
#include "membership/evict_cuts.h"
#include "membership/join_undo.h"
#include "membership/members.h"
#include "node/identity.h"
#include "node/lifecycle/at_commit.h"
#include "node/local_node.h"
#include "node/names.h"
#include "node/progress/apply_status.h"
#include "node/progress/contacts.h"
#include "node/progress/progress.h"
#include "node/shmem.h"
#include "node/status/faults.h"
#include "node/subjects/flow_state.h"
#include "query/catalog.h"
#include "server/compat_origins.h"
#include "support/own_lock.h"
#include "wal/wal_read.h"

/* One row of replp2p.members. */
typedef struct LoadedMember
{
	RpMemberStatus status; /* RP_MEMBER_FREE: this slot has no row */
	P2pOrigin origin;
	char name[NAMEDATALEN];
	char dsn[P2P_DSN_SIZE];
	uint64 dsn_serial;
	uint8 public_key[P2P_PUBLIC_KEY_SIZE];
	RepOriginId roident;
	bool is_done;
	bool has_log;
	bool is_released; /* its slot counts as free, but is not cleared yet */
	bool has_origin;
	uint64 progress; /* last applied seq */
	uint64 left_seq;
	bool paused;
	RpRole role;
	P2pStamp accepted_stamp;
	uint64 required_seq;
} LoadedMember;

typedef struct LoadedNode
{
	uint64 generation;
	RpNodeStatus status;
	P2pOrigin self;
	P2pId group;
	char group_name[NAMEDATALEN];
	bool force_leave;
	int nmembers;
	bool any_evicted;
	bool cuts_known;
	LoadedMember members[RP_MAX_MEMBERS];
	uint32 nreleased;
	RpReleased released[RP_MAX_RELEASED];
} LoadedNode;

/*
 * Lock replp2p.local_node, so that no node is created or removed in this database. Return false if
 * the table does not exist. Waits for the end of an uncommitted create_group.
 */
static bool
local_node_lock(void)
{
	Oid relation = rp_catalog_table("local_node");

	if (!OidIsValid(relation))
		return false;
	rp_own_lock(RP_LOCK_NODE, RP_SHARED);
	LockRelationOid(relation, AccessShareLock);
	/* the wait may have been for a DROP EXTENSION */
	return SearchSysCacheExists1(RELOID, ObjectIdGetDatum(relation));
}

/* Does a row of local_node with these values belong to this database? */
static bool
node_row_is_local(int64 system_identifier, Oid database)
{
	return (uint64) system_identifier == GetSystemIdentifier() && database == MyDatabaseId;
}

/* ERROR if a row of local_node shows that this database is a clone. */
void
rp_node_clone_refuse(int64 system_identifier, Oid database)
{
	if (node_row_is_local(system_identifier, database))
		return;
	if (database == MyDatabaseId)
		ereport(ERROR, errcode(ERRCODE_OBJECT_NOT_IN_PREREQUISITE_STATE),
				errmsg("pg_upgrade has cut this database off from its group"),
				errdetail("Nothing is replicated here, and clients cannot write."),
				errhint(RP_UPGRADE_HINT));
	ereport(ERROR, errcode(ERRCODE_OBJECT_NOT_IN_PREREQUISITE_STATE),
			errmsg("this database is a clone of a node, not a node"),
			errdetail("Its tables belong to database %u of cluster " UINT64_FORMAT ". "
					  "Nothing is replicated here.",
					  database, (uint64) system_identifier),
			errhint("Run DROP EXTENSION replp2p in this database. It can then join a group as "
					"a new node."));
}

bool
rp_node_is_recorded(void)
{
	RpCatalog catalog;
	bool there;

	rp_catalog_open(&catalog);
	there = rp_catalog_run("SELECT system_identifier, database_oid FROM replp2p.local_node",
						   SPI_OK_SELECT, NULL, 0) > 0;
	if (there)
		rp_node_clone_refuse(DatumGetInt64(rp_column(0, 1)), DatumGetObjectId(rp_column(0, 2)));
	rp_catalog_close(&catalog);
	if (!there && rp_upgrade_is_prepared())
		ereport(ERROR, errcode(ERRCODE_OBJECT_NOT_IN_PREREQUISITE_STATE),
				errmsg("this database has left its group for an upgrade"),
				errhint(RP_UPGRADE_HINT));
	return there;
}

/*
 * Read the row of local_node. Return false if there is no node. Needs an open catalog.
 *
 * A row that pg_upgrade has copied here without the node's key is not a node. So the slot that may
 * have come with it is swept.
 */
static bool
local_node_read(LoadedNode *loaded)
{
	char status[NAMEDATALEN];

	if (rp_catalog_run("SELECT node_id, epoch, group_id, group_name, status,"
					   " system_identifier, database_oid, force_leave FROM replp2p.local_node",
					   SPI_OK_SELECT, NULL, 0) == 0)
		return false;
	if (!node_row_is_local(DatumGetInt64(rp_column(0, 6)), DatumGetObjectId(rp_column(0, 7))) &&
		!rp_identity_exists(MyDatabaseId))
		return false;
	rp_node_clone_refuse(DatumGetInt64(rp_column(0, 6)), DatumGetObjectId(rp_column(0, 7)));
	rp_column_bytes(0, 1, &loaded->self.id, P2P_ID_SIZE);
	loaded->self.epoch = (uint32) DatumGetInt32(rp_column(0, 2));
	rp_column_bytes(0, 3, &loaded->group, P2P_ID_SIZE);
	rp_column_name(0, 4, loaded->group_name);
	rp_column_text(0, 5, status, sizeof(status));
	loaded->status = rp_node_status_of_name(status);
	loaded->force_leave = DatumGetBool(rp_column(0, 8));
	return true;
}

/*
 * Check that the key file is this node's; ERROR if not. Each process reads it once for each node. A
 * node that leaves by force may have lost the file, so it is not checked then.
 */
static void
identity_check(RpNode *node, const LoadedNode *loaded)
{
	static P2pOrigin checked;
	RpIdentity *identity;
	bool same;

	if (!rp_identity_exists(MyDatabaseId))
		rp_node_fault_set(node, RP_FAULT_NO_KEY, true);
	else if (rp_node_has_fault(node, RP_FAULT_NO_KEY))
		checked = (P2pOrigin) {0};
	if (p2p_origin_equal(&checked, &loaded->self) || loaded->force_leave)
		return;
	identity = rp_secret_alloc(sizeof(RpIdentity));
	rp_identity_read(MyDatabaseId, identity);
	same = p2p_origin_equal(&identity->self, &loaded->self) &&
		   p2p_id_compare(&identity->group, &loaded->group) == 0;
	rp_node_fault_set(node, RP_FAULT_NO_KEY, !same);
	if (!same)
		ereport(ERROR, errcode(ERRCODE_DATA_CORRUPTED),
				errmsg("the key file of this node belongs to another node"),
				errhint(RP_KEY_FILE_HINT));
	checked = loaded->self;
}

/*
 * Find the replication origin of a member and its progress. ERROR if an admitted member has none,
 * except this node itself.
 */
static void
origin_find(LoadedMember *member, bool self)
{
	char name[RP_ORIGIN_NAME_SIZE];

	rp_origin_name(MyDatabaseId, &member->origin, name, sizeof(name));
	member->roident = replorigin_by_name(name, true);
	if (member->roident != InvalidRepOriginId)
	{
		uint64 seq = replorigin_get_progress(member->roident, false);

		member->progress = Max(member->progress, seq);
	}
	else if (member->status == RP_MEMBER_ADMITTED && !self)
		ereport(ERROR, errcode(ERRCODE_UNDEFINED_OBJECT),
				errmsg("replication origin \"%s\" of member \"%s\" is missing", name, member->name),
				errdetail("It stores which transactions of the member are applied here, and "
						  "must not be dropped while the node is a member."),
				errhint(RP_REJOIN_HINT));
}

static RpMemberStatus
member_status_of_name(const char *name)
{
	if (strcmp(name, "left") == 0)
		return RP_MEMBER_LEFT;
	return strcmp(name, "evicted") == 0 ? RP_MEMBER_EVICTED : RP_MEMBER_ADMITTED;
}

/*
 * Read the cuts of the evicted members, if all members have published their freezes. Needs an open
 * catalog.
 */
static void
cuts_read(LoadedNode *loaded)
{
	RpMemberStatus statuses[RP_MAX_MEMBERS];
	uint64 cuts[RP_MAX_MEMBERS];

	if (!loaded->any_evicted)
		return;
	for (int slot = 0; slot < loaded->nmembers; slot++)
		statuses[slot] = loaded->members[slot].status;
	loaded->cuts_known = rp_evict_cuts_read(statuses, loaded->nmembers, cuts);
	for (int slot = 0; slot < loaded->nmembers; slot++)
	{
		if (loaded->members[slot].is_done)
			loaded->members[slot].left_seq = loaded->members[slot].progress;
		else if (statuses[slot] == RP_MEMBER_EVICTED)
			loaded->members[slot].left_seq = loaded->cuts_known ? cuts[slot] : 0;
	}
}

/* Read the members that have a slot. Needs an open catalog. */
static void
members_read(LoadedNode *loaded)
{
	uint64 n = rp_catalog_run("SELECT slot, node_id, epoch, node_name, dsn, public_key,"
							  " status, left_seq, paused,"
							  /* also that of a released member: later stamps build on it */
							  " (SELECT max(accepted_stamp) FROM replp2p.members), required_seq,"
							  " dsn_serial, role, has_origin, applied_seq, is_done, has_log,"
							  " released_stamp IS NOT NULL"
							  " FROM replp2p.members WHERE slot >= 0 ORDER BY slot",
							  SPI_OK_SELECT, NULL, 0);

	for (uint64 row = 0; row < n; row++)
	{
		int slot = DatumGetInt32(rp_column(row, 1));
		LoadedMember *member;
		char status[NAMEDATALEN];
		char role[RP_ROLE_NAME_SIZE];

		if (slot < 0 || slot >= RP_MAX_MEMBERS)
			ereport(ERROR, errcode(ERRCODE_DATA_CORRUPTED),
					errmsg("slot %d in replp2p.members is out of range", slot),
					errhint(RP_DAMAGED_ROW_HINT));
		member = &loaded->members[slot];
		loaded->nmembers = slot + 1;
		member->is_released = DatumGetBool(rp_column(row, 18));
		if (member->is_released)
			continue;
		rp_column_bytes(row, 2, &member->origin.id, P2P_ID_SIZE);
		member->origin.epoch = (uint32) DatumGetInt32(rp_column(row, 3));
		rp_column_name(row, 4, member->name);
		rp_column_text(row, 5, member->dsn, sizeof(member->dsn));
		rp_column_bytes(row, 6, member->public_key, P2P_PUBLIC_KEY_SIZE);
		rp_column_text(row, 7, status, sizeof(status));
		member->status = member_status_of_name(status);
		loaded->any_evicted |= member->status == RP_MEMBER_EVICTED;
		member->left_seq = (uint64) rp_column_int8_or_zero(row, 8);
		member->paused = DatumGetBool(rp_column(row, 9));
		member->accepted_stamp = DatumGetInt64(rp_column(row, 10));
		member->required_seq = (uint64) DatumGetInt64(rp_column(row, 11));
		member->dsn_serial = (uint64) DatumGetInt64(rp_column(row, 12));
		rp_column_text(row, 13, role, sizeof(role));
		(void) rp_role_of_name(role, &member->role);
		member->has_origin = DatumGetBool(rp_column(row, 14));
		member->progress = (uint64) DatumGetInt64(rp_column(row, 15));
		member->is_done = DatumGetBool(rp_column(row, 16));
		member->has_log = DatumGetBool(rp_column(row, 17));
	}
	if (loaded->nmembers == 0 || !p2p_origin_equal(&loaded->members[RP_SELF].origin, &loaded->self))
		ereport(ERROR, errcode(ERRCODE_DATA_CORRUPTED),
				errmsg("slot 0 of replp2p.members is not this node"), errhint(RP_DAMAGED_ROW_HINT));
	/* lookups of replication origins read the catalog, so finish with SPI's result first */
	for (int slot = RP_SELF; slot < loaded->nmembers; slot++)
		if (loaded->members[slot].has_origin)
			origin_find(&loaded->members[slot], slot == RP_SELF);
}

/* Add the progress that commit groups of several origins have stored. Needs an open catalog. */
static void
progress_complete(LoadedNode *loaded)
{
	P2pVector *applied = palloc_object(P2pVector);

	rp_applied_vector_read(applied);
	for (int slot = RP_SELF + 1; slot < loaded->nmembers; slot++)
	{
		LoadedMember *member = &loaded->members[slot];

		member->progress = Max(member->progress, p2p_vector_get(applied, &member->origin));
	}
}

/* Read the members that were released last. Needs an open catalog. */
static void
released_read(LoadedNode *loaded)
{
	RpArg args[] = {rp_arg_int4(RP_MAX_RELEASED)};
	uint64 n = rp_catalog_run(
		"SELECT * FROM"
		" (SELECT node_id, epoch, applied_seq, released_stamp, count(*) OVER (), slot"
		" FROM replp2p.members WHERE released_stamp IS NOT NULL"
		" ORDER BY released_stamp DESC LIMIT $1) r ORDER BY 1, 2",
		SPI_OK_SELECT, args, lengthof(args));

	for (uint64 row = 0; row < n; row++)
	{
		RpReleased *released = &loaded->released[row];
		int slot = DatumGetInt32(rp_column(row, 6));

		rp_column_bytes(row, 1, &released->origin.id, P2P_ID_SIZE);
		released->origin.epoch = (uint32) DatumGetInt32(rp_column(row, 2));
		released->last_seq = (uint64) DatumGetInt64(rp_column(row, 3));
		released->stamp = DatumGetInt64(rp_column(row, 4));
		loaded->nreleased = (uint32) DatumGetInt64(rp_column(row, 5));
		/* the release may have committed after members_read() */
		if (slot > RP_SELF && slot < loaded->nmembers)
			loaded->members[slot] = (LoadedMember) {.is_released = true};
	}
}

/* Copy the released members to shared memory. The caller holds RpNode.lock. */
static void
released_copy(RpNode *node, const LoadedNode *loaded)
{
	node->nreleased = loaded->nreleased;
	memcpy(node->released, loaded->released, sizeof(node->released));
	node->is_releasing = false;
	for (int slot = RP_SELF + 1; slot < loaded->nmembers; slot++)
	{
		if (!loaded->members[slot].is_released)
			continue;
		node->members[slot].status = RP_MEMBER_FREE;
		node->is_releasing = true;
	}
}

/*
 * Copy one member to shared memory. The caller holds RpNode.lock.
 *
 * trust_progress: take applied_seq from the replication origin. While apply runs this would be
 * wrong, because that progress increases a moment before the transaction becomes visible.
 */
static void
member_copy(RpNode *node, int slot, const LoadedMember *from, bool trust_progress)
{
	RpMember *to = &node->members[slot];
	RpOriginProgress *progress = &node->progress->origins[slot];
	bool fresh = to->status == RP_MEMBER_FREE;

	Assert(LWLockHeldByMeInMode(&node->lock, LW_EXCLUSIVE));
	to->status = from->status;
	to->origin = from->origin;
	strlcpy(to->name, from->name, sizeof(to->name));
	strlcpy(to->dsn, from->dsn, sizeof(to->dsn));
	to->dsn_serial = from->dsn_serial;
	memcpy(to->public_key, from->public_key, sizeof(to->public_key));
	to->roident = from->roident;
	to->left_seq = from->left_seq;
	to->is_done = from->is_done;
	to->has_log = from->has_log;
	to->paused = from->paused;
	to->role = from->role;
	to->accepted_stamp = from->accepted_stamp;

	if (fresh)
		to->newcomer = node->loaded_generation != 0;
	rp_progress_write_begin(node);
	progress->required_seq = from->required_seq;
	if (!from->has_log) /* as if all of it had been trimmed */
		progress->stored_seq = progress->written_seq = progress->durable_seq = from->progress;
	if (slot != RP_SELF && (fresh || trust_progress) && from->progress > progress->applied_seq)
		progress->applied_seq = from->progress;
	rp_progress_write_end(node);
}

/* Copy the loaded data to shared memory, unless it has data of a later generation. */
static void
node_copy(RpNode *node, const LoadedNode *loaded)
{
	bool trust_progress;
	bool turned = false;

	LWLockAcquire(&node->lock, LW_EXCLUSIVE);
	if (loaded->generation >= node->loaded_generation)
	{
		/* apply does not run yet: the status is unknown, or the copy of a join is incomplete */
		trust_progress = node->status == RP_NODE_NONE || node->status == RP_NODE_JOINING;
		node->group = loaded->group;
		strlcpy(node->group_name, loaded->group_name, sizeof(node->group_name));
		for (int slot = 0; slot < loaded->nmembers; slot++)
			if (loaded->members[slot].status != RP_MEMBER_FREE)
				member_copy(node, slot, &loaded->members[slot], trust_progress);
		rp_node_fault_set(node, RP_FAULT_EVICTED, loaded->status == RP_NODE_EVICTED);
		pg_atomic_write_u32(&node->own_role, 1 + (uint32) loaded->members[RP_SELF].role);
		node->nmembers = Max(node->nmembers, loaded->nmembers);
		rp_linkage_update(node);
		released_copy(node, loaded);
		node->any_evicted = loaded->any_evicted;
		node->cuts_known = loaded->cuts_known;
		turned = node->status != loaded->status;
		node->status = loaded->status;
		if (turned)
			node->status_since = GetCurrentTimestamp();
		node->loaded_generation = loaded->generation;
	}
	LWLockRelease(&node->lock);
	if (turned)
		rp_launcher_wake(); /* the node may need other workers now */
}

/* Mark the node as gone, because its database has no row for it. */
static void
node_mark_gone(RpNode *node, uint64 generation)
{
	LWLockAcquire(&node->lock, LW_EXCLUSIVE);
	if (generation >= node->loaded_generation)
	{
		node->status = RP_NODE_GONE;
		node->loaded_generation = generation;
	}
	LWLockRelease(&node->lock);
}

/*
 * Read the catalog into shared memory. Return false if there is no node in this database.
 *
 * The lock on local_node is held until the end of the transaction. So a caller that sweeps after a
 * false result does so before a new node can be created.
 */
bool
rp_members_load(RpNode *node)
{
	uint64 generation = pg_atomic_read_u64(&node->wanted_generation);
	LoadedNode *loaded;
	RpCatalog catalog;
	bool there = false;

	Assert(IsTransactionState() && node->dboid == MyDatabaseId);
	pg_read_barrier(); /* read the generation before the snapshot is taken */
	if (local_node_lock())
	{
		rp_catalog_open(&catalog);
		loaded = palloc0(sizeof(LoadedNode));
		loaded->generation = generation;
		there = local_node_read(loaded);
		if (there)
		{
			identity_check(node, loaded);
			members_read(loaded);
			progress_complete(loaded);
			released_read(loaded);
			cuts_read(loaded);
			node_copy(node, loaded);
			pg_atomic_write_u32(&node->aside_tables,
								(uint32) rp_catalog_run("SELECT FROM replp2p.aside_tables",
														SPI_OK_SELECT, NULL, 0));
		}
		rp_catalog_close(&catalog);
	}
	if (!there)
		node_mark_gone(node, generation);
	ConditionVariableBroadcast(&node->status_cv);
	return there;
}

void
rp_member_insert(int slot, const P2pOrigin *origin, const char *name, const char *dsn,
				 const uint8 *public_key)
{
	RpArg args[] = {
		rp_arg_int4(slot),
		rp_arg_bytes(&origin->id, P2P_ID_SIZE),
		rp_arg_int4((int32) origin->epoch),
		rp_arg_name(name),
		rp_arg_text(dsn),
		rp_arg_bytes(public_key, P2P_PUBLIC_KEY_SIZE),
	};

	rp_catalog_run(
		"INSERT INTO replp2p.members (slot, node_id, epoch, node_name, dsn, public_key, status,"
		" position) SELECT CASE WHEN $1 < 0 THEN -count(*) ELSE $1 END,"
		" $2, $3, $4, $5, $6, 'admitted', count(*) FROM replp2p.members",
		SPI_OK_INSERT, args, lengthof(args));
	if (slot >= 0)
		(void) rp_member_origin_create(origin);
}

RepOriginId
rp_member_origin_create(const P2pOrigin *origin)
{
	char name[RP_ORIGIN_NAME_SIZE];
	RepOriginId id;

	rp_origin_name(MyDatabaseId, origin, name, sizeof(name));
	id = replorigin_by_name(name, true);
	return id != InvalidRepOriginId ? id : replorigin_create(name);
}

/*
 * Make the database read-only if its group goes on, because clients may still have its address. A
 * node that gives up its join knows no members, and has the group's tables only if it had them
 * before. Needs an open catalog.
 */
static void
removal_record(void)
{
	if (!OidIsValid(rp_catalog_table("removed_node")))
		return; /* the SQL objects are those of 0.1.0 */
	rp_catalog_run("INSERT INTO replp2p.removed_node SELECT now() FROM replp2p.local_node"
				   " WHERE (SELECT coalesce(bool_or(status = 'admitted'), copy_differences)"
				   "  FROM replp2p.members WHERE slot <> 0)",
				   SPI_OK_INSERT, NULL, 0);
}

/* Delete all rows that make this database a node. Needs an open catalog. */
static void
rows_delete(void)
{
	static const char *const tables[] = {"invites",         "members",        "membership",
										 "handler_changes", "table_handlers", "local_node"};

	rp_own_lock(RP_LOCK_MEMBERS, RP_SHARED);
	for (size_t i = 0; i < lengthof(tables); i++)
		rp_catalog_run(psprintf("DELETE FROM replp2p.%s", tables[i]), SPI_OK_DELETE, NULL, 0);
}

/* Update local_node.status. Call in a transaction. */
static void
status_update(RpNode *node, RpNodeStatus status)
{
	RpArg args[] = {rp_arg_text(rp_node_status_name(status)),
					rp_arg_bool(status == RP_NODE_EVICTED)};
	RpCatalog catalog;

	rp_catalog_open(&catalog);
	/* if leave_group() was called just before the node has learned of its eviction, it leaves */
	rp_catalog_run(
		"UPDATE replp2p.local_node SET status = $1 WHERE NOT ($2 AND status = 'leaving')",
		SPI_OK_UPDATE, args, lengthof(args));
	rp_catalog_close(&catalog);
	rp_members_changed(node);
}

void
rp_node_set_status(RpNode *node, RpNodeStatus status)
{
	Assert(status != RP_NODE_GONE);
	if (IsTransactionState())
	{
		status_update(node, status);
		return;
	}
	StartTransactionCommand();
	status_update(node, status);
	CommitTransactionCommand();
}

/*
 * This runs under an origin that capture ignores, since otherwise the deletes would be sent to the
 * peers. So it requires a transaction of its own.
 */
void
rp_node_remove(RpNode *node, void (*restore)(void))
{
	RepOriginId origin = replorigin_session_origin;

	if (IsTransactionState())
		elog(ERROR, "the node's rows cannot be deleted inside another transaction");
	StartTransactionCommand();
	replorigin_session_origin = RP_COPY_ORIGIN;
	PG_TRY();
	{
		RpCatalog catalog;

		rp_join_plan_drop();
		restore();
		rp_catalog_open(&catalog);
		removal_record();
		rows_delete();
		rp_catalog_close(&catalog);
		rp_members_changed(node);
		CommitTransactionCommand();
	}
	PG_FINALLY();
	{
		replorigin_session_origin = origin;
	}
	PG_END_TRY();
}

bool
rp_member_is_present(RpNode *node, const P2pId *id)
{
	bool present = false;

	LWLockAcquire(&node->lock, LW_SHARED);
	for (int slot = RP_SELF + 1; slot < node->nmembers && !present; slot++)
		present = node->members[slot].status == RP_MEMBER_ADMITTED &&
				  p2p_id_compare(&node->members[slot].origin.id, id) == 0;
	LWLockRelease(&node->lock);
	return present;
}

bool
rp_member_is_joining(RpNode *node, const P2pId *id)
{
	bool joining = false;

	LWLockAcquire(&node->lock, LW_SHARED);
	LWLockAcquire(&node->contacts->lock, LW_SHARED);
	for (int slot = RP_SELF + 1; slot < node->nmembers && !joining; slot++)
	{
		const RpMember *member = &node->members[slot];
		const RpContact *contact = &node->contacts->members[slot];

		joining = member->status == RP_MEMBER_ADMITTED &&
				  p2p_id_compare(&member->origin.id, id) == 0 &&
				  (contact->heard_counter == 0 || contact->heard_phase == P2P_PHASE_JOINING);
	}
	LWLockRelease(&node->contacts->lock);
	LWLockRelease(&node->lock);
	return joining;
}

void
rp_member_forget(RpNode *node, int slot)
{
	Assert(slot > RP_SELF && slot < RP_MAX_MEMBERS);
	Assert(LWLockHeldByMeInMode(&node->lock, LW_EXCLUSIVE));
	node->members[slot] = (RpMember) {0};
	rp_progress_write_begin(node);
	node->progress->origins[slot] = (RpOriginProgress) {0};
	rp_progress_write_end(node);
	LWLockAcquire(&node->applying->lock, LW_EXCLUSIVE);
	node->applying->origins[slot] = (RpOriginStatus) {0};
	LWLockRelease(&node->applying->lock);
	rp_flow_counters_reset(node->flow, slot);
	LWLockAcquire(&node->contacts->lock, LW_EXCLUSIVE);
	node->contacts->members[slot] = RP_NO_CONTACT;
	LWLockRelease(&node->contacts->lock);
}
