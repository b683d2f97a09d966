/*
 * shmem.c
 *	  Creation of the shared memory, and access to it.
 *
 * create_group, join_group and the launcher claim entries (RpNode). The launcher frees them.
 *
 * Entries never move. Their locks, condition variables and delete counters are initialized once and
 * are reused by the next node in the same entry. This is necessary because a process may still read
 * an entry, or have to decrement a counter in it, after its node is gone. Delete counters that
 * remain too high for the next node are harmless: they only make apply wait for a barrier more
 * often. Everything else is zeroed as a whole, so that a new field cannot be forgotten. That
 * includes atomic variables, for which zero bytes are a valid state on all platforms that we
 * support.
 *
 * shmem.h has the lock order and the writer of each field. Some fields are read without a lock:
 *
 * - in_use and dboid, in rp_node_current(), which runs in every commit. dboid is written first. A
 *   stale answer is harmless there.
 * - latches. They are in the PGPROC array, so setting the latch of a process that has ended at most
 *   wakes another process for nothing.
 * - stop and status, in the loops of workers (worker.c), which read them again and again.
 */
#include "postgres.h"

#include "mb/pg_wchar.h"
#include "miscadmin.h"
#include "port/atomics.h"
#include "storage/ipc.h"
#include "storage/shmem.h"

#include "node/shmem.h"
#include "support/compat.h"
#include "support/settings.h"

RpShared *rp_shared = NULL;

static Size
shmem_size(void)
{
	return add_size(offsetof(RpShared, nodes), mul_size(rp_max_databases, sizeof(RpNode)));
}

void
rp_shmem_request(void)
{
	RequestAddinShmemSpace(shmem_size());
}

/* Set all counters of conflicts to zero. The caller holds RpNode.lock exclusively. */
void
rp_conflict_counts_reset(RpConflictCounts *counts)
{
	counts->n = 0;
	counts->stats_reset = GetCurrentTimestamp();
}

/*
 * Zero all fields of an entry that belong to one node, and set the few that begin with another
 * value. The caller holds RpShared.lock.
 */
static void
node_reset(RpNode *node)
{
	const size_t first = offsetof(RpNode, status);
	const size_t members = offsetof(RpNode, members);

	LWLockAcquire(&node->lock, LW_EXCLUSIVE);
	SpinLockAcquire(&node->vector_lock);
	memset((char *) node + first, 0, members - first);
	SpinLockRelease(&node->vector_lock);
	/* No process reads members beyond nmembers, so this needs no spinlock. */
	memset((char *) node + members, 0, sizeof(*node) - members);

	pg_atomic_write_u64(&node->wanted_generation, 1);
	pg_atomic_write_u64(&node->capture_listens, PG_UINT64_MAX);
	pg_atomic_write_u32(&node->apply_listens, 1);
	for (int i = 0; i < RP_MAX_MEMBERS; i++)
	{
		node->members[i].rtt_us = -1;
		node->members[i].pull_source = -1;
	}
	node->stats_reset = GetCurrentTimestamp();
	rp_conflict_counts_reset(&node->conflict_counts);
	LWLockRelease(&node->lock);
}

/* Initialize the fields that live as long as the entry. */
static void
node_init(RpNode *node, int tranche)
{
	LWLockInitialize(&node->lock, tranche);
	LWLockInitialize(&node->notes_lock, tranche);
	SpinLockInit(&node->vector_lock);
	ConditionVariableInit(&node->schema_lock_cv);
	ConditionVariableInit(&node->captured_cv);
	ConditionVariableInit(&node->applied_cv);
	ConditionVariableInit(&node->status_cv);
	for (int i = 0; i <= RP_DELETE_EVERY; i++)
	{
		pg_atomic_init_u32(&node->deleting[i], 0);
		pg_atomic_init_u64(&node->deleted_lsn[i], 0);
	}
	for (size_t i = 0; i < lengthof(node->written); i++)
	{
		pg_atomic_init_u32(&node->written[i].committing, 0);
		pg_atomic_init_u64(&node->written[i].lsn, 0);
	}
}

void
rp_shmem_startup(void)
{
	bool found;

	LWLockAcquire(AddinShmemInitLock, LW_EXCLUSIVE);
	rp_shared = ShmemInitStruct("replp2p", shmem_size(), &found);
	if (!found)
	{
		int node_tranche = rp_lock_tranche_new("replp2p_node");

		memset(rp_shared, 0, shmem_size());
		LWLockInitialize(&rp_shared->lock, rp_lock_tranche_new("replp2p_shared"));
		rp_shared->max_nodes = rp_max_databases;
		for (int i = 0; i < rp_shared->max_nodes; i++)
			node_init(&rp_shared->nodes[i], node_tranche);
	}
	LWLockRelease(AddinShmemInitLock);
	rp_lock_tranche_name(rp_shared->lock.tranche, "replp2p_shared");
	rp_lock_tranche_name(rp_shared->nodes[0].lock.tranche, "replp2p_node");
}

/* Return the entry of a database, or NULL; the caller holds RpShared.lock. */
static RpNode *
node_lookup(Oid dboid)
{
	for (int i = 0; i < rp_shared->max_nodes; i++)
	{
		RpNode *node = &rp_shared->nodes[i];

		if (node->in_use && node->dboid == dboid)
			return node;
	}
	return NULL;
}

RpNode *
rp_node_at(int n)
{
	RpNode *node = &rp_shared->nodes[n];
	bool in_use;

	LWLockAcquire(&rp_shared->lock, LW_SHARED);
	in_use = node->in_use;
	LWLockRelease(&rp_shared->lock);
	return in_use ? node : NULL;
}

/* Return the node of a database, or NULL. */
RpNode *
rp_node_find(Oid dboid)
{
	RpNode *node;

	if (rp_shared == NULL)
		return NULL;
	LWLockAcquire(&rp_shared->lock, LW_SHARED);
	node = node_lookup(dboid);
	LWLockRelease(&rp_shared->lock);
	return node;
}

/*
 * Return the node of this process's database, or NULL. Reads without a lock: see the head of this
 * file.
 */
RpNode *
rp_node_current(void)
{
	static RpNode *last = NULL;

	if (rp_shared == NULL || !OidIsValid(MyDatabaseId))
		return NULL;
	if (last != NULL && last->in_use && last->dboid == MyDatabaseId)
		return last;
	for (int i = 0; i < rp_shared->max_nodes; i++)
	{
		RpNode *node = &rp_shared->nodes[i];

		if (node->in_use && node->dboid == MyDatabaseId)
			return last = node;
	}
	return NULL;
}

/* Return the entry of a database, or claim a free one; NULL if there is none. Raises no error. */
RpNode *
rp_node_claim(Oid dboid)
{
	RpNode *node;

	if (rp_shared == NULL)
		return NULL;
	LWLockAcquire(&rp_shared->lock, LW_EXCLUSIVE);
	node = node_lookup(dboid);
	for (int i = 0; node == NULL && i < rp_shared->max_nodes; i++)
	{
		if (rp_shared->nodes[i].in_use)
			continue;
		node = &rp_shared->nodes[i];
		node_reset(node);
		node->dboid = dboid;
		pg_write_barrier();
		node->in_use = true;
	}
	LWLockRelease(&rp_shared->lock);
	return node;
}

/* Free an entry whose workers have ended and whose files, slot and origins are removed. */
void
rp_node_release(RpNode *node)
{
	LWLockAcquire(&rp_shared->lock, LW_EXCLUSIVE);
	node->in_use = false;
	pg_write_barrier();
	node->dboid = InvalidOid;
	node_reset(node);
	LWLockRelease(&rp_shared->lock);
	ConditionVariableBroadcast(&node->status_cv);
}

/* Return the node of this process's database; ERROR with a hint if there is none. */
RpNode *
rp_node_required(void)
{
	RpNode *node;

	if (rp_shared == NULL)
		ereport(ERROR, errcode(ERRCODE_OBJECT_NOT_IN_PREREQUISITE_STATE),
				errmsg("replp2p is not loaded by the server"),
				errhint("Add replp2p to shared_preload_libraries and restart."));
	node = rp_node_current();
	if (node == NULL || rp_node_status(node) == RP_NODE_GONE)
		ereport(ERROR, errcode(ERRCODE_OBJECT_NOT_IN_PREREQUISITE_STATE),
				errmsg("this database is not a node of a group"),
				errhint("Call replp2p.create_group() or replp2p.join_group() first. "
						"replp2p.preflight() shows what would prevent that."));
	return node;
}

RpNodeStatus
rp_node_status(RpNode *node)
{
	RpNodeStatus status;

	LWLockAcquire(&node->lock, LW_SHARED);
	status = node->status;
	LWLockRelease(&node->lock);
	return status;
}

/* Copy one seq of every member, all at the same moment. offset: of the seq in RpMember. */
static void
vector_copy(RpNode *node, size_t offset, P2pVector *v)
{
	uint64 seqs[RP_MAX_MEMBERS];
	int nmembers;

	p2p_vector_clear(v);
	LWLockAcquire(&node->lock, LW_SHARED);
	nmembers = node->nmembers;
	SpinLockAcquire(&node->vector_lock);
	for (int i = 0; i < nmembers; i++)
		seqs[i] = *(uint64 *) ((char *) &node->members[i] + offset);
	SpinLockRelease(&node->vector_lock);
	for (int i = 0; i < nmembers; i++)
	{
		if (node->members[i].status != RP_MEMBER_FREE)
			(void) p2p_vector_set(v, &node->members[i].origin, seqs[i]);
	}
	LWLockRelease(&node->lock);
}

void
rp_vector_stored(RpNode *node, P2pVector *v)
{
	vector_copy(node, offsetof(RpMember, stored_seq), v);
}

/* Copy the applied vector as capture has read it from the WAL. */
void
rp_vector_captured(RpNode *node, P2pVector *v)
{
	vector_copy(node, offsetof(RpMember, captured_seq), v);
}

void
rp_vector_applied(RpNode *node, P2pVector *v)
{
	vector_copy(node, offsetof(RpMember, applied_seq), v);
}

void
rp_vector_stable(RpNode *node, P2pVector *v)
{
	vector_copy(node, offsetof(RpMember, stable_seq), v);
}

/* Copy the first seq that is still in each change log. */
void
rp_vector_oldest(RpNode *node, P2pVector *v)
{
	vector_copy(node, offsetof(RpMember, oldest_seq), v);
}

void
rp_vector_droppable(RpNode *node, P2pVector *v)
{
	uint64 seqs[RP_MAX_MEMBERS];
	int n = node->nmembers;

	SpinLockAcquire(&node->vector_lock);
	for (int slot = 0; slot < n; slot++)
		seqs[slot] = rp_droppable_seq(node, slot);
	SpinLockRelease(&node->vector_lock);
	p2p_vector_clear(v);
	for (int slot = 0; slot < n; slot++)
	{
		if (node->members[slot].status != RP_MEMBER_FREE)
			(void) p2p_vector_set(v, &node->members[slot].origin, seqs[slot]);
	}
}

/* Return the slot of an origin, or -1. */
int
rp_member_by_origin(RpNode *node, const P2pOrigin *origin)
{
	int found = -1;

	LWLockAcquire(&node->lock, LW_SHARED);
	for (int i = 0; found < 0 && i < node->nmembers; i++)
	{
		if (node->members[i].status != RP_MEMBER_FREE &&
			p2p_origin_equal(&node->members[i].origin, origin))
			found = i;
	}
	LWLockRelease(&node->lock);
	return found;
}

/* Return the slot of a local replication origin id, or -1. */
int
rp_member_by_roident(RpNode *node, RepOriginId roident)
{
	int found = -1;

	if (roident == InvalidRepOriginId)
		return -1;
	LWLockAcquire(&node->lock, LW_SHARED);
	for (int i = 0; found < 0 && i < node->nmembers; i++)
	{
		if (node->members[i].status != RP_MEMBER_FREE && node->members[i].roident == roident)
			found = i;
	}
	LWLockRelease(&node->lock);
	return found;
}

/* Return the slot of a name, or -1. A present member is preferred to a former one. */
int
rp_member_by_name(RpNode *node, const char *name)
{
	int found = -1;
	int present = 0;

	LWLockAcquire(&node->lock, LW_SHARED);
	for (int i = 0; i < node->nmembers; i++)
	{
		RpMember *member = &node->members[i];

		if (member->status == RP_MEMBER_FREE || strcmp(member->name, name) != 0)
			continue;
		present += member->status == RP_MEMBER_ADMITTED;
		if (found < 0 || member->status == RP_MEMBER_ADMITTED)
			found = i;
	}
	LWLockRelease(&node->lock);
	return present > 1 ? -1 : found;
}

bool
rp_member_is_meant(const RpMember *member, const char *text)
{
	P2pId id;

	return strcmp(member->name, text) == 0 ||
		   (p2p_id_from_text(text, &id) && p2p_id_compare(&id, &member->origin.id) == 0);
}

void
rp_member_label(const RpNode *node, int slot, char label[NAMEDATALEN])
{
	const RpMember *member = &node->members[slot];

	strlcpy(label, member->name, NAMEDATALEN);
	for (int i = 0; i < node->nmembers && member->status == RP_MEMBER_ADMITTED; i++)
	{
		if (i != slot && node->members[i].status == RP_MEMBER_ADMITTED &&
			strcmp(node->members[i].name, member->name) == 0)
			p2p_id_to_text(&member->origin.id, label);
	}
}

XLogRecPtr
rp_captured_lsn(RpNode *node)
{
	XLogRecPtr lsn;

	SpinLockAcquire(&node->vector_lock);
	lsn = node->captured_lsn;
	SpinLockRelease(&node->vector_lock);
	return lsn;
}

/*
 * Publish the end of a commit record. Capture sets capture_listens, then reads commit_lsn, with a
 * barrier in between. So either capture sees this commit, or this process sees that capture must be
 * woken. A commit that has waited for other nodes is captured already, and wakes nobody.
 */
void
rp_commit_publish(RpNode *node, XLogRecPtr end)
{
	uint64 old = pg_atomic_read_u64(&node->commit_lsn);

	while (old < end && !pg_atomic_compare_exchange_u64(&node->commit_lsn, &old, end))
		;
	pg_memory_barrier();
	if (end > pg_atomic_read_u64(&node->capture_listens))
		rp_worker_wake(node, RP_WORKER_CAPTURE);
}

RpLogExtent
rp_log_extent(RpNode *node, int slot)
{
	const RpMember *member = &node->members[slot];
	RpLogExtent extent;

	SpinLockAcquire(&node->vector_lock);
	extent.opened = member->opened;
	extent.readable_seq = Max(member->stored_seq, member->written_seq);
	extent.durable_seq = member->durable_seq;
	SpinLockRelease(&node->vector_lock);
	return extent;
}

/* Wake a worker. Takes no lock: see the head of this file. */
void
rp_worker_wake(RpNode *node, RpWorkerKind kind)
{
	Latch *latch = ((volatile RpWorkerSlot *) &node->workers[kind])->latch;

	if (latch != NULL)
		SetLatch(latch);
}

/* Wake the launcher. Takes no lock. */
void
rp_launcher_wake(void)
{
	Latch *latch;

	if (rp_shared == NULL)
		return;
	latch = ((volatile RpShared *) rp_shared)->launcher_latch;
	if (latch != NULL)
		SetLatch(latch);
}

/* Wake the sync worker. Takes no lock. */
void
rp_sync_wake(void)
{
	Latch *latch = ((volatile RpShared *) rp_shared)->sync.latch;

	if (latch != NULL)
		SetLatch(latch);
}

/* Record a worker's last error, truncated to whole characters. */
void
rp_worker_error(RpNode *node, RpWorkerKind kind, const char *text, bool quotes_rows)
{
	RpWorkerSlot *slot = &node->workers[kind];
	int length = pg_mbcliplen(text, strlen(text), RP_ERROR_TEXT_SIZE - 1);

	LWLockAcquire(&node->lock, LW_EXCLUSIVE);
	memcpy(slot->last_error, text, length);
	slot->last_error[length] = '\0';
	slot->error_quotes_rows = quotes_rows;
	slot->last_error_at = GetCurrentTimestamp();
	LWLockRelease(&node->lock);
}

/*
 * Return whether a change of conflict handlers was recorded since apply last found all of them
 * settled.
 */
bool
rp_handlers_unsettled(RpNode *node)
{
	return pg_atomic_read_u64(&node->handlers_settled) !=
		   pg_atomic_read_u64(&node->handler_changes) + 1;
}
