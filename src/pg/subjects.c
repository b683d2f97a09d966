/*
 * subjects.c
 *	  Creates the shared memory, with the state of each subject.
 *
 * Each subject declares its state in a header of its own, and only this file includes all of them.
 * RpNode points to that state (node/shmem.h, which also has the order of the locks).
 *
 * To add a subject: give it a pointer in RpNode, a field in NodeSubjects, and a line in node_locks,
 * node_init() and node_reset(). Put its lock and condition variables first in its struct, because
 * these outlive a node.
 */
#include "postgres.h"

#include "miscadmin.h"
#include "storage/ipc.h"
#include "storage/shmem.h"

#include "compare/verify_progress.h"
#include "exchange/refusals.h"
#include "leader/sessions.h"
#include "membership/clones.h"
#include "node/progress/acks.h"
#include "node/progress/apply_status.h"
#include "node/subjects/anchors.h"
#include "node/subjects/closure_state.h"
#include "node/subjects/conflict_counts.h"
#include "node/progress/contacts.h"
#include "node/subjects/copying.h"
#include "node/status/events.h"
#include "node/subjects/feed_state.h"
#include "node/subjects/fences.h"
#include "node/subjects/flow_state.h"
#include "node/subjects/health_state.h"
#include "node/subjects/join_progress.h"
#include "node/subjects/lock_state.h"
#include "node/progress/leadership.h"
#include "node/progress/pollers.h"
#include "node/progress/progress.h"
#include "node/subjects/repair_state.h"
#include "node/subjects/schema_state.h"
#include "node/lifecycle/shutdown.h"
#include "node/subjects/stats.h"
#include "node/progress/sync_state.h"
#include "placement/state.h"
#include "rejoin/rejoin.h"
#include "schema/exemptions.h"
#include "sequences/next_id.h"
#include "server/compat_locks.h"
#include "subjects.h"
#include "support/monotonic.h"
#include "support/wait.h"
#include "versions/removals.h"
#include "wal/local_deletes.h"

/* The subjects of one node. */
typedef struct NodeSubjects
{
	RpProgress progress;
	RpApplyStatus applying;
	RpContacts contacts;
	RpPollers pollers;
	RpAckHurry hurry;
	RpFlow flow;
	RpLeadership leadership;
	RpCopyings copying;
	RpSchemaState schema;
	RpClosureState closure;
	RpLocks locks;
	RpJoinProgress join;
	RpHealth health;
	RpEvents events;
	RpRepair repair;
	RpConflictCounts conflict_counts;
	RpNodeStats stats;
	RpDeletes deletes;
	RpRemovals removals;
	RpExemptions exemptions;
	RpClones clones;
	RpVerifications verifications;
	RpPlacementState placement;
	RpLastId last_id;
	RpRefusals refusals;
	RpAnchors anchors;
	RpFeeds feeds;
} NodeSubjects;

typedef struct Subjects
{
	RpSync sync;
	RpRejoin rejoin;
	NodeSubjects nodes[FLEXIBLE_ARRAY_MEMBER];
} Subjects;

/* A lock, by its offset, and the name under which pg_stat_activity shows a wait for it. */
typedef struct NamedLock
{
	size_t offset;
	const char *name;
} NamedLock;

static const NamedLock server_locks[] = {
	{offsetof(Subjects, sync.lock), "replp2p_sync"},
	{offsetof(Subjects, rejoin.job.lock), "replp2p_rejoin"},
};

static const NamedLock node_locks[] = {
	{offsetof(NodeSubjects, progress.lock), "replp2p_progress"},
	{offsetof(NodeSubjects, progress.notes_lock), "replp2p_notes"},
	{offsetof(NodeSubjects, applying.lock), "replp2p_apply_status"},
	{offsetof(NodeSubjects, contacts.lock), "replp2p_contacts"},
	{offsetof(NodeSubjects, pollers.lock), "replp2p_pollers"},
	{offsetof(NodeSubjects, flow.lock), "replp2p_flow"},
	{offsetof(NodeSubjects, leadership.vote_lock), "replp2p_vote"},
	{offsetof(NodeSubjects, leadership.lock), "replp2p_leadership"},
	{offsetof(NodeSubjects, copying.lock), "replp2p_transfers"},
	{offsetof(NodeSubjects, schema.lock), "replp2p_schema"},
	{offsetof(NodeSubjects, closure.lock), "replp2p_closures"},
	{offsetof(NodeSubjects, locks.lock), "replp2p_locks"},
	{offsetof(NodeSubjects, join.lock), "replp2p_join"},
	{offsetof(NodeSubjects, health.lock), "replp2p_health"},
	{offsetof(NodeSubjects, events.lock), "replp2p_events"},
	{offsetof(NodeSubjects, repair.job.lock), "replp2p_repair"},
	{offsetof(NodeSubjects, conflict_counts.lock), "replp2p_conflict_counts"},
	{offsetof(NodeSubjects, verifications.lock), "replp2p_verifications"},
	{offsetof(NodeSubjects, placement.job.lock), "replp2p_placement"},
	{offsetof(NodeSubjects, refusals.lock), "replp2p_refusals"},
	{offsetof(NodeSubjects, anchors.lock), "replp2p_anchors"},
	{offsetof(NodeSubjects, feeds.lock), "replp2p_feeds"},
};

/* The arrays with an entry for each process follow the last node. */
static Size
subjects_size(void)
{
	Size of_process =
		sizeof(RpSession) + sizeof(RpLockSession) + sizeof(RpShutdownEntry) + sizeof(RpFences);

	return add_size(offsetof(Subjects, nodes) + MaxBackends * of_process,
					mul_size(rp_max_databases, sizeof(NodeSubjects)));
}

void
rp_shmem_request(void)
{
	RequestAddinShmemSpace(add_size(rp_shmem_size(), subjects_size()));
}

/* Initialize the same lock in n structs of this size if they are new, and register its name. */
static void
lock_init(const NamedLock *named, void *structs, int n, size_t size, bool is_new)
{
	char *first = (char *) structs + named->offset;
	int tranche = is_new ? rp_lock_tranche_new(named->name) : ((LWLock *) first)->tranche;

	for (int i = 0; is_new && i < n; i++)
		LWLockInitialize((LWLock *) (first + i * size), tranche);
	rp_lock_tranche_name(tranche, named->name);
}

static void
node_init(RpNode *node, NodeSubjects *subjects)
{
	node->progress = &subjects->progress;
	node->applying = &subjects->applying;
	node->contacts = &subjects->contacts;
	node->pollers = &subjects->pollers;
	node->hurry = &subjects->hurry;
	node->flow = &subjects->flow;
	node->leadership = &subjects->leadership;
	node->copying = &subjects->copying;
	node->schema = &subjects->schema;
	node->closure = &subjects->closure;
	node->locks = &subjects->locks;
	node->join = &subjects->join;
	node->health = &subjects->health;
	node->events = &subjects->events;
	node->repair = &subjects->repair;
	node->conflict_counts = &subjects->conflict_counts;
	node->stats = &subjects->stats;
	node->deletes = &subjects->deletes;
	node->removals = &subjects->removals;
	node->exemptions = &subjects->exemptions;
	node->clones = &subjects->clones;
	node->verifications = &subjects->verifications;
	node->placement = &subjects->placement;
	node->last_id = &subjects->last_id;
	node->refusals = &subjects->refusals;
	node->anchors = &subjects->anchors;
	node->feeds = &subjects->feeds;

	ConditionVariableInit(&node->progress->captured_cv);
	ConditionVariableInit(&node->progress->applied_cv);
	ConditionVariableInit(&node->leadership->stored_cv);
	ConditionVariableInit(&node->leadership->chosen_cv);
	ConditionVariableInit(&node->schema->changed_cv);
	ConditionVariableInit(&node->closure->changed_cv);
	ConditionVariableInit(&node->repair->job.ended_cv);
	ConditionVariableInit(&node->placement->filled_cv);
	ConditionVariableInit(&node->placement->job.ended_cv);
	ConditionVariableInit(&node->feeds->delivered_cv);
}

static void
zero_locked(LWLock *lock, void *start, const void *end)
{
	Assert((char *) (lock + 1) <= (char *) start);
	LWLockAcquire(lock, LW_EXCLUSIVE);
	memset(start, 0, (const char *) end - (char *) start);
	LWLockRelease(lock);
}

/* Zero the state of a subject from this field to its end. */
#define RESET(subject, lock, first) zero_locked(&(subject)->lock, &(subject)->first, (subject) + 1)

/*
 * Prepare an entry for the next node. The caller holds RpNode.lock. RpPollers and RpDeletes are not
 * reset.
 */
static void
node_reset(RpNode *node)
{
	Assert(LWLockHeldByMeInMode(&node->lock, LW_EXCLUSIVE));
	rp_progress_write_begin(node);
	memset(&node->progress->capture, 0, sizeof(RpProgress) - offsetof(RpProgress, capture));
	rp_progress_write_end(node);
	RESET(node->applying, lock, origins);
	RESET(node->contacts, lock, swim);
	RESET(node->flow, lock, max_lag_ms);
	RESET(node->leadership, lock, outcome);
	RESET(node->copying, lock, entries);
	RESET(node->schema, lock, turn);
	RESET(node->locks, lock, origins);
	RESET(node->join, lock, phase);
	RESET(node->health, lock, checked_us);
	RESET(node->events, lock, is_loaded);
	RESET(node->repair, job.lock, job.dboid);
	RESET(node->conflict_counts, lock, stats_reset);
	RESET(node->verifications, lock, entries);
	RESET(node->placement, job.lock, job.dboid);
	RESET(node->refusals, lock, entries);
	RESET(node->anchors, lock, origin);
	RESET(node->feeds, lock, partners);
	RESET(node->closure, lock, nrequests);
	memset(node->hurry, 0, sizeof(*node->hurry));
	memset(node->stats, 0, sizeof(*node->stats));
	memset(node->clones, 0, sizeof(*node->clones));
	memset(node->last_id, 0, sizeof(*node->last_id));

	pg_atomic_write_u64(&node->progress->capture_listens, PG_UINT64_MAX);
	pg_atomic_write_u32(&node->progress->apply_listens, 1);
	for (int slot = 0; slot < RP_MAX_MEMBERS; slot++)
		node->contacts->members[slot] = RP_NO_CONTACT;
	node->closure->began_us = rp_monotonic_us();
	node->stats->reset_at = GetCurrentTimestamp();
	rp_conflict_counts_reset(node->conflict_counts);
}

void
rp_shmem_startup(void)
{
	bool found;
	RpShared *shared;
	Subjects *subjects;

	LWLockAcquire(AddinShmemInitLock, LW_EXCLUSIVE);
	shared = ShmemInitStruct(RP_SHMEM_NAME, rp_shmem_size(), &found);
	subjects = ShmemInitStruct("replp2p subjects", subjects_size(), &found);
	rp_shmem_attach(shared, !found, node_reset);
	if (!found)
	{
		memset(subjects, 0, subjects_size());
		shared->sync = &subjects->sync;
		for (int i = 0; i < RP_DEMAND_COUNTERS; i++)
			pg_atomic_init_u32(&shared->sync->demands[i], 0);
		shared->rejoin = &subjects->rejoin;
		shared->sessions = (RpSession *) &subjects->nodes[shared->max_nodes];
		shared->lock_sessions = (RpLockSession *) &shared->sessions[MaxBackends];
		shared->shutdown_entries = (RpShutdownEntry *) &shared->lock_sessions[MaxBackends];
		shared->fences = (RpFences *) &shared->shutdown_entries[MaxBackends];
		ConditionVariableInit(&shared->rejoin->job.ended_cv);
		for (int i = 0; i < shared->max_nodes; i++)
			node_init(&shared->nodes[i], &subjects->nodes[i]);
	}
	for (size_t i = 0; i < lengthof(server_locks); i++)
		lock_init(&server_locks[i], subjects, 1, 0, !found);
	for (size_t i = 0; i < lengthof(node_locks); i++)
		lock_init(&node_locks[i], subjects->nodes, shared->max_nodes, sizeof(NodeSubjects), !found);
	LWLockRelease(AddinShmemInitLock);
	rp_waits_register();
}
