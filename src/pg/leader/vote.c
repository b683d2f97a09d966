/*
 * vote.c
 *	  The one way to the state of the election on this node.
 *
 * The leader worker sends requests, and backends answer those of the others. Both use the elector
 * in shared memory. This file tells it the facts about the node (core/p2p_elector.h).
 *
 * A node must never report less than it has voted for. So after a start it is silent until its logs
 * are open and its WAL is captured. A node with a fault may have forgotten its promises, and is
 * silent until it has joined again.
 */
#include "postgres.h"

#include "miscadmin.h"
#include "replication/syncrep.h"

#include "leader/announce.h"
#include "leader/tail.h"
#include "leader/vote.h"
#include "membership/evict.h"
#include "node/lifecycle/launcher.h"
#include "node/lifecycle/prerequisites.h"
#include "node/lifecycle/shutdown.h"
#include "node/progress/apply_status.h"
#include "node/progress/contacts.h"
#include "node/progress/progress.h"
#include "node/progress/released.h"
#include "node/progress/sync_state.h"
#include "node/status/faults.h"
#include "node/status/maintenance.h"
#include "support/monotonic.h"
#include "support/settings.h"
#include "sync/release.h"
#include "wal/barrier.h"

/* Return whether each node of this server can have a leader worker, and one of them a helper. */
static bool
has_processes(void)
{
	int nodes = 0;

	for (int i = 0; i < rp_shared->max_nodes; i++)
		nodes += rp_node_at(i) != NULL;
	return max_worker_processes > rp_workers_needed(nodes) + nodes;
}

/* Return whether apply has stopped before something that this node would need as leader. */
static bool
apply_is_stuck(RpNode *node, const P2pElector *e)
{
	bool is_stuck =
		e->facts.now_us < node->leadership->unfit_until_us || node->leadership->lacks_rows;

	LWLockAcquire(&node->lock, LW_SHARED);
	LWLockAcquire(&node->applying->lock, LW_SHARED);
	for (int slot = RP_SELF + 1; slot < node->nmembers; slot++)
	{
		const P2pOrigin *origin = &node->members[slot].origin;
		RpApplyState state = node->applying->origins[slot].state;

		is_stuck |= node->members[slot].status == RP_MEMBER_ADMITTED && node->members[slot].paused;
		/* an elected node ends the clients that block apply */
		if ((state == RP_APPLY_ERROR && node->applying->origins[slot].blocked_us == 0) ||
			state == RP_APPLY_HELD || state == RP_APPLY_PAUSED)
			is_stuck |=
				p2p_vector_get(&e->facts.applied, origin) < p2p_vector_get(&e->reach, origin);
	}
	LWLockRelease(&node->applying->lock);
	LWLockRelease(&node->lock);
	return is_stuck;
}

/* Return whether the workers that a commit needs run, and do not hang. */
static bool
workers_work(RpNode *node, const P2pElector *e)
{
	RpLeadership *shared = node->leadership;
	int64 lease_us = p2p_elector_lease_us(e);
	int64 signed_us =
		(int64) Min(pg_atomic_read_u64(&shared->capture_us), pg_atomic_read_u64(&shared->sync_us));
	int64 silent_us = e->facts.now_us - signed_us;

	if (rp_sync_walsender() == 0 || node->workers[RP_WORKER_CAPTURE].pid == 0)
		return false;
	if (e->state == P2P_ELECTION_FREE)
		return true;
	if (silent_us > lease_us)
		rp_sync_wake();
	return node->workers[RP_WORKER_LEADER].pid != 0 && silent_us < RP_STALLED_LEASES * lease_us;
}

static P2pObstacle
obstacle_find(RpNode *node, const P2pElector *e)
{
	if (p2p_member_is_spoke(e, &e->self))
		return P2P_OBSTACLE_SPOKE;
	if (rp_node_status(node) != RP_NODE_ACTIVE)
		return P2P_OBSTACLE_STATUS;
	if (e->state == P2P_ELECTION_FREE && !has_processes())
		return P2P_OBSTACLE_PROCESSES;
	if (pg_atomic_read_u32(&node->own_role) != 1 + RP_ROLE_PEER)
		return rp_node_is_relay(node) ? P2P_OBSTACLE_RELAY : P2P_OBSTACLE_READ_ONLY;
	/* otherwise another standby could release a commit */
	if (!rp_sync_is_wanted() || SyncRepConfig->num_sync != SyncRepConfig->nmembers)
		return P2P_OBSTACLE_SETTING;
	if (!workers_work(node, e))
		return P2P_OBSTACLE_WORKER;
	if (rp_is_in_maintenance(node))
		return P2P_OBSTACLE_MAINTENANCE;
	if (!p2p_election_leads(e->state) && apply_is_stuck(node, e))
		return P2P_OBSTACLE_APPLY;
	/* these come last, because a leader can go on with them */
	if (rp_shutdown_has_begun())
		return P2P_OBSTACLE_SHUTDOWN;
	if (node->leadership->is_silent)
		return P2P_OBSTACLE_SILENT;
	return e->facts.priority == 0 ? P2P_OBSTACLE_PRIORITY : P2P_CAN_LEAD;
}

static void
members_read(RpNode *node, P2pElector *e)
{
	P2pTermFacts *facts = &e->facts;

	p2p_vector_clear(&facts->members);
	p2p_vector_clear(&facts->spokes);
	facts->hears_leader = facts->is_hub = false;
	LWLockAcquire(&node->lock, LW_SHARED);
	for (int slot = 0; slot < node->nmembers; slot++)
	{
		const RpMember *member = &node->members[slot];

		if (p2p_origin_equal(&member->origin, &e->record.config.leader))
			facts->hears_leader = node->contacts->members[slot].connected;
		if (member->status != RP_MEMBER_ADMITTED && slot != RP_SELF)
			continue;
		(void) p2p_vector_set(&facts->members, &member->origin, 1);
		if (member->is_spoke)
			(void) p2p_vector_set(&facts->spokes, &member->origin, 1);
		facts->is_hub |= slot != RP_SELF && member->linkage == RP_LINKAGE_TUNNEL;
	}
	facts->is_evicting = !rp_evictions_are_final(node);
	LWLockRelease(&node->lock);
}

/* All members have applied all that counts of a released one, so no vector needs it. */
static void
record_strip(RpNode *node, P2pTermRecord *record)
{
	rp_released_strip(node, &record->config.cuts);
	rp_released_strip(node, &record->config.ends);
	rp_released_strip(node, &record->chosen);
}

static void
facts_update(RpNode *node, P2pElector *e)
{
	P2pTermFacts *facts = &e->facts;
	RpCaptureProgress capture;

	members_read(node, e);
	rp_vector_captured(node, &facts->applied);
	rp_vector_stored(node, &facts->stored);
	rp_vector_stable(node, &facts->stable);
	/* what a join has copied, or what is only in the WAL */
	(void) p2p_vector_merge(&facts->stored, &facts->applied);
	capture = rp_capture_progress(node);
	facts->led_seq = capture.led_seq;
	facts->led_tenure = capture.led_tenure;
	facts->reserve = capture.reserve;
	p2p_elector_facts_limit(e);
	record_strip(node, &e->record);
	rp_released_strip(node, &e->reach);
	rp_released_strip(node, &facts->applied);
	rp_tail_report(node, e);
	facts->now_us = rp_monotonic_us();
	facts->may_be_clone = !node->leadership->is_reached;
	facts->priority = (uint32) rp_leader_priority;
	facts->probation_us = USECS_PER_MINUTE;
	facts->obstacle = obstacle_find(node, e);
}

static bool
may_vote(RpNode *node)
{
	RpLeadership *shared = node->leadership;
	RpNodeStatus status = rp_node_status(node);

	if ((status != RP_NODE_CATCHUP && status != RP_NODE_REWINDING && status != RP_NODE_ACTIVE &&
		 status != RP_NODE_LEAVING) ||
		shared->is_damaged || rp_node_faults(node) != 0)
		return false;
	if (XLogRecPtrIsInvalid(shared->start_lsn))
	{
		shared->start_lsn = rp_barrier_insert();
		rp_commit_publish(node, shared->start_lsn);
		shared->elector.self = node->members[RP_SELF].origin;
		p2p_terms_start(&shared->elector);
	}
	return rp_captured_lsn(node) >= shared->start_lsn && node->progress->notes_known;
}

P2pElector *
rp_vote_begin(RpNode *node)
{
	P2pElector *e = &node->leadership->elector;

	(void) rp_election(node);
	LWLockAcquire(&node->leadership->vote_lock, LW_EXCLUSIVE);
	e->facts.now_us = rp_monotonic_us();
	e->facts.lease_ms = (uint32) rp_leader_lease_ms;
	if (may_vote(node))
	{
		facts_update(node, e);
		return e;
	}
	p2p_terms_resign(e);
	rp_vote_end(node);
	return NULL;
}

/* Return whether a member has recently answered that it leads. */
static bool
leader_answers(const P2pElector *e)
{
	for (uint32 i = 0; i < e->npeers; i++)
	{
		if (p2p_election_leads(e->peers[i].state) && p2p_peer_is_fresh(e, &e->peers[i]))
			return true;
	}
	return false;
}

/*
 * Decide when a voter becomes ready after its start. A rolling restart then stops the next node, so
 * the leader must be able to get this node's vote. Without a leader, the node must not wait for
 * ever: its name may resolve only when it is ready.
 */
static void
service_follow(RpNode *node)
{
	RpLeadership *shared = node->leadership;
	const P2pElector *e = &shared->elector;

	if (shared->awaits_leader_us == 0 || leader_answers(e))
		shared->awaits_leader_us = e->facts.now_us + rp_dead_after_s * USECS_PER_SEC;
	if (shared->leader_seen_us != 0 || e->facts.now_us >= shared->awaits_leader_us ||
		rp_election(node).state == P2P_ELECTION_FREE ||
		!p2p_voters_have(&e->record.config.voters, &node->members[RP_SELF].origin))
		shared->is_in_service = true;
}

void
rp_vote_end(RpNode *node)
{
	RpLeadership *shared = node->leadership;
	const P2pConfiguration *config = &shared->elector.record.config;
	bool has_chosen;

	if (shared->elector.leads && config->mode == P2P_MODE_OPENING)
		shared->opening_tenure = config->tenure;
	rp_election_announce(node);
	if (!shared->is_in_service && !XLogRecPtrIsInvalid(shared->start_lsn))
		service_follow(node);
	has_chosen = rp_leadership_publish(node);
	LWLockRelease(&shared->vote_lock);
	if (has_chosen)
		rp_commits_release();
}

void
rp_vote_message_write(StringInfo message, const P2pVoteMessage *vote_message)
{
	uint8 bytes[P2P_VOTE_MESSAGE_MAX_SIZE];
	P2pWriter w;

	p2p_writer_init(&w, bytes, sizeof(bytes));
	p2p_put_vote_message(&w, vote_message);
	Assert(!w.overflow);
	appendBinaryStringInfo(message, (const char *) bytes, (int) w.length);
}

bool
rp_vote_message_read(RpNode *node, const void *bytes, size_t length, P2pVoteMessage *vote_message)
{
	P2pReader r;

	p2p_reader_init(&r, bytes, length);
	if (p2p_get_u8(&r) != P2P_MSG_VOTE || p2p_get_vote_message(&r, vote_message) != P2P_OK)
		return false;
	record_strip(node, &vote_message->record);
	return true;
}
