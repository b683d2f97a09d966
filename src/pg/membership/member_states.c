/*
 * member_states.c
 *	  The members' signed states in shared memory, and group time.
 *
 * Each member publishes a signed state: which transactions it stores, which it has applied (its
 * ack), in which phase it is, at which address the others reach it, and what it has found wrong
 * with itself. Because the state is signed, any peer can relay it. So a member whose link to this
 * node is blocked still reaches us through the other members, and its acks continue to count.
 * RpMember.state_bytes has the newest state of each member, by its counter.
 *
 * The counter also increases across restarts, because it is at least the time of the own clock. If
 * the clock was set back, or a clone of this node has acted in its name, a peer may know a greater
 * counter. That state comes back to this node, and the next own state gets a greater counter.
 *
 * A member can have clones. RpMember has the states of the one incarnation that this node follows
 * (clones.c).
 *
 * A joining node publishes no ack before its logs contain everything that its copy covers. Until
 * then the donor of the copy must not trim these transactions (gossip/pull.c).
 *
 * Signatures are verified without a lock, on a copy of the key. The counter is compared before
 * that, to save the work, and again under the lock.
 */
#include "postgres.h"

#include "utils/timestamp.h"

#include "log/changelog.h"
#include "membership/clones.h"
#include "membership/detector.h"
#include "membership/member_states.h"
#include "node/progress/acks.h"
#include "node/progress/contacts.h"
#include "node/progress/leadership.h"
#include "node/progress/progress.h"
#include "node/progress/sync_state.h"
#include "node/status/protocol.h"
#include "node/subjects/health_state.h"
#include "node/subjects/schema_state.h"
#include "node/workers/worker.h"
#include "support/monotonic.h"
#include "support/settings.h"
#include "sync/release.h"

#include "p2p_clock.h"
#include "p2p_member.h"

/* This node overtakes the counter of a clone by so much, because that counter keeps growing. */
#define LEAD_US (10 * USECS_PER_SEC)

/* Interval at which the size of the logs is measured for the own state. */
#define LOG_MEASURE_INTERVAL_US 1000000
/* This node defends itself against suspicions no more often than this. */
#define DEFENCE_PAUSE_US 100000

static uint64 measured_log_bytes(RpNode *node);
static void own_address(RpNode *node, P2pNodeState *state);
static void own_turn_message(RpNode *node, P2pNodeState *state);
static void own_report(RpNode *node, P2pReport *report);
static P2pNodePhase own_phase(RpNode *node);
static bool has_awaited_news(RpNode *node, const P2pNodeState *state, const P2pNodeState *before);
static void ack_limit(RpNode *node, P2pVector *ack);
static bool acks_count(RpNode *node, const P2pIncarnation *incarnation);
static bool copy_is_covered(RpNode *node);
static uint64 counter_of(RpNode *node, int slot);
static void self_hear(RpNode *node, const P2pNodeState *state);
static void keep_state(RpNode *node, int slot, const P2pNodeState *state);

bool
rp_state_hear(RpNode *node, const P2pBlock *bytes, bool *newer)
{
	P2pNodeState state;
	P2pStatus status = p2p_state_parse(bytes->bytes, bytes->length, &state);
	uint8 key[P2P_PUBLIC_KEY_SIZE];
	P2pIncarnation followed;
	P2pIncarnationHeard heard;
	P2pId group;
	bool counts;
	int slot;

	*newer = false;
	if (status != P2P_OK)
		return status == P2P_BAD_VERSION; /* of a later release */
	slot = rp_member_by_origin(node, &state.node);
	if (slot < 0)
		return true;

	LWLockAcquire(&node->lock, LW_SHARED);
	counts = slot == RP_SELF || node->members[slot].status == RP_MEMBER_ADMITTED;
	memcpy(key, node->members[slot].public_key, sizeof(key));
	group = node->group;
	followed = node->members[slot].incarnation;
	LWLockRelease(&node->lock);

	heard = p2p_incarnation_hear(&followed, &state.incarnation);
	if (!counts || (slot != RP_SELF && heard == P2P_HEARD_PAST) ||
		(heard == P2P_HEARD_CLONE ? !rp_clone_is_news(node, &state)
								  : state.counter <= counter_of(node, slot) && slot != RP_SELF))
		return true;
	if (p2p_state_verify(&state, &group, key) != P2P_OK)
		return false;
	if (heard == P2P_HEARD_CLONE)
		rp_clone_keep(node, slot, &state);
	if (slot == RP_SELF)
		self_hear(node, &state);
	if (slot == RP_SELF || heard == P2P_HEARD_CLONE)
		return true;
	keep_state(node, slot, &state);
	rp_commits_release();
	if (rp_acks_any_awaited(node))
		ConditionVariableBroadcast(&node->progress->applied_cv);
	*newer = true;
	return true;
}

/*
 * An invalid renewal is ignored, and is no fault of the peer. The member may have signed different
 * contents with one same_since, and a peer that relays the renewal cannot know that.
 */
bool
rp_renewals_hear(RpNode *node, const P2pGossip *gossip)
{
	bool any = false;

	for (uint32 i = 0; i < gossip->nrenewals; i++)
	{
		int slot = rp_member_by_origin(node, &gossip->renewals[i].node);
		uint8 memory[P2P_STATE_MAX_SIZE];
		P2pNodeState state;
		bool newer = false;

		if (slot >= 0 && rp_state_read(node, slot, memory, &state) &&
			p2p_state_renew(&state, &gossip->renewals[i], memory))
			(void) rp_state_hear(node, &(P2pBlock) {state.bytes, state.length}, &newer);
		any |= newer;
	}
	return any;
}

/* A peer knows a verified state of this node: an old one, or that of a clone. */
static void
self_hear(RpNode *node, const P2pNodeState *state)
{
	bool has_given_up = state->incarnation.stage == P2P_INCARNATION_NEWCOMER;

	/* a member follows such a clone if it has heard that one first */
	if (!has_given_up || rp_rival_misleads(node))
	{
		/* the next state of this node gets a greater counter */
		LWLockAcquire(&node->contacts->lock, LW_EXCLUSIVE);
		node->contacts->members[RP_SELF].heard_counter =
			Max(node->contacts->members[RP_SELF].heard_counter,
				state->counter + (has_given_up ? LEAD_US : 0));
		LWLockRelease(&node->contacts->lock);
	}
	rp_rival_hear(node, state);
}

/* Return what a state acknowledges of an origin's transactions. */
static P2pAcks
acks_in(const P2pNodeState *state, const P2pOrigin *origin)
{
	return (P2pAcks) {.incarnation = state->incarnation.id,
					  .counter = state->counter,
					  .stored_seq = p2p_vector_get(&state->stored, origin),
					  .applied_seq = p2p_vector_get(&state->ack, origin),
					  .yields_to = state->yields_to};
}

/* Store a verified state, unless a newer one has been stored meanwhile. */
static void
keep_state(RpNode *node, int slot, const P2pNodeState *state)
{
	RpMember *member = &node->members[slot];
	RpContact *contact = &node->contacts->members[slot];
	int64 now_us = rp_monotonic_us();
	bool newer;

	LWLockAcquire(&node->lock, LW_EXCLUSIVE);
	LWLockAcquire(&node->contacts->lock, LW_EXCLUSIVE);
	newer = state->counter > contact->heard_counter &&
			p2p_incarnation_hear(&member->incarnation, &state->incarnation) == P2P_HEARD_FOLLOW;
	if (newer)
	{
		if (contact->heard_us != 0)
			contact->alive_us = now_us;
		contact->heard_counter = state->counter;
		contact->heard_us = now_us;
		if (contact->heard_phase != state->phase)
			contact->heard_phase_us = now_us;
		contact->heard_phase = state->phase;
		contact->service = state->service;
		contact->heard_dsn_serial = state->dsn_serial;
		if (state->counter > contact->acks.counter ||
			state->incarnation.id != contact->acks.incarnation)
			contact->acks = acks_in(state, &node->members[RP_SELF].origin);
		contact->reads = state->reads;
		p2p_swim_announced(&node->contacts->swim, slot, state->counter, now_us);
	}
	LWLockRelease(&node->contacts->lock);
	if (newer)
	{
		member->incarnation = state->incarnation;
		memcpy(member->state_bytes, state->bytes, state->length);
		member->state_length = (uint32) state->length;
		member->renewal = p2p_renewal_of(state);
	}
	LWLockRelease(&node->lock);
}

/*
 * ACKS are not signed, but the session proves who has sent them. They count like the state with the
 * same counter, and only from the incarnation that this node follows.
 */
bool
rp_acks_hear(RpNode *node, int slot, const P2pAcks *acks)
{
	RpMember *member = &node->members[slot];
	RpContact *contact = &node->contacts->members[slot];
	bool news;

	LWLockAcquire(&node->lock, LW_SHARED);
	LWLockAcquire(&node->contacts->lock, LW_EXCLUSIVE);
	news = memcmp(&contact->acks, acks, sizeof(*acks)) != 0;
	if (contact->heard_counter != 0 && acks->counter >= contact->heard_counter &&
		acks->incarnation == member->incarnation.id)
		contact->acks = *acks;
	LWLockRelease(&node->contacts->lock);
	LWLockRelease(&node->lock);
	rp_commits_release();
	return news;
}

/* Return the counter of the newest known state of a slot. */
static uint64
counter_of(RpNode *node, int slot)
{
	uint64 counter;

	LWLockAcquire(&node->contacts->lock, LW_SHARED);
	counter = node->contacts->members[slot].heard_counter;
	LWLockRelease(&node->contacts->lock);
	return counter;
}

/* Copy and parse the newest state of a slot. It was verified when it arrived. */
bool
rp_state_read(RpNode *node, int slot, uint8 *memory, P2pNodeState *state)
{
	uint32 length;

	LWLockAcquire(&node->lock, LW_SHARED);
	length = node->members[slot].state_length;
	memcpy(memory, node->members[slot].state_bytes, length);
	LWLockRelease(&node->lock);
	return length > 0 && p2p_state_parse(memory, length, state) == P2P_OK;
}

/* Return the size of all change logs on this node. Measures the files at most once a second. */
static uint64
measured_log_bytes(RpNode *node)
{
	static uint64 bytes = 0;
	static int64 measured_us = 0; /* monotonic; 0 = never */
	int64 now_us = rp_monotonic_us();
	P2pOrigin origins[RP_MAX_MEMBERS];
	int n = 0;

	if (measured_us != 0 && now_us < measured_us + LOG_MEASURE_INTERVAL_US)
		return bytes;
	measured_us = now_us;
	LWLockAcquire(&node->lock, LW_SHARED);
	for (int slot = 0; slot < node->nmembers; slot++)
	{
		if (node->members[slot].status != RP_MEMBER_FREE)
			origins[n++] = node->members[slot].origin;
	}
	LWLockRelease(&node->lock);
	bytes = 0;
	for (int i = 0; i < n; i++)
		bytes += rp_log_bytes(node->dboid, &origins[i]);
	return bytes;
}

/*
 * Publish this node's state if it has changed, if it is due as a heartbeat, or if another member
 * suspects that this node is down. Members that get our states only through others need the
 * heartbeat.
 *
 * The ack needs no further flush, because capture reads only flushed WAL.
 */
bool
rp_state_publish(RpNode *node, const RpIdentity *me, uint8 reads, P2pService service, bool hurry)
{
	static P2pNodeState last;
	static int64 published_us = 0; /* monotonic; 0 = never */
	static uint8 bytes[P2P_STATE_MAX_SIZE];
	P2pNodeState state;
	TimestampTz now = GetCurrentTimestamp();
	uint64 known = counter_of(node, RP_SELF);
	int64 heartbeat_us = (int64) rp_dead_after_s * 1000000 / 4;
	uint64 limit;
	bool is_same;

	Assert(rp_worker_is(RP_WORKER_GOSSIP));
	state.protocol = Max(p2p_versions.oldest, rp_protocol_group(node));
	state.reads = reads;
	state.node = me->self;
	state.phase = own_phase(node);
	state.service = service;
	state.log_bytes = measured_log_bytes(node);
	own_address(node, &state);
	own_report(node, &state.report);
	own_turn_message(node, &state);
	strlcpy(state.location, rp_location, sizeof(state.location));
	LWLockAcquire(&node->progress->lock, LW_SHARED);
	state.yields_to = node->progress->yields_to;
	LWLockRelease(&node->progress->lock);
	rp_vector_stored(node, &state.stored);
	/* peers distrust a member that does not deliver what it stores */
	if ((limit = rp_reserve_limit(node)) != PG_UINT64_MAX)
		(void) p2p_vector_set(&state.stored, &me->self, limit);
	rp_vector_oldest(node, &state.oldest);
	rp_vector_captured(node, &state.ack);
	ack_limit(node, &state.ack);
	LWLockAcquire(&node->lock, LW_SHARED);
	state.incarnation = node->members[RP_SELF].incarnation;
	LWLockRelease(&node->lock);
	if (!acks_count(node, &state.incarnation))
		p2p_vector_clear(&state.ack);

	if (published_us != 0 && hurry && !has_awaited_news(node, &state, &last))
		return false;
	is_same = published_us != 0 && p2p_state_is_same(&state, &last) && known <= last.counter;
	if (is_same &&
		rp_monotonic_us() <
			published_us + (rp_detector_is_suspected(node) ? DEFENCE_PAUSE_US : heartbeat_us))
		return false;

	state.counter = Max(known + 1, (uint64) now);
	state.same_since = is_same ? last.same_since : state.counter;
	if (p2p_state_seal(&state, &me->group, me->secret_key, bytes, sizeof(bytes)) != P2P_OK)
		elog(ERROR, "could not encode the node's state");
	keep_state(node, RP_SELF, &state);
	last = state;
	published_us = rp_monotonic_us();
	return true;
}

/* Has the vector advanced since `before`, for any origin other than self? */
static bool
has_more(const P2pVector *vector, const P2pVector *before, const P2pOrigin *self)
{
	for (uint32 i = 0; i < vector->count; i++)
	{
		const P2pVectorEntry *entry = &vector->entries[i];

		if (!p2p_origin_equal(&entry->origin, self) &&
			entry->seq > p2p_vector_get(before, &entry->origin))
			return true;
	}
	return false;
}

/*
 * Does the state have something new that other members wait for? Each state that is sent delays the
 * next one by a round trip, so no others are sent in a hurry.
 */
static bool
has_awaited_news(RpNode *node, const P2pNodeState *state, const P2pNodeState *before)
{
	return state->yields_to != before->yields_to ||
		   (rp_acks_wanted(node, RP_ACK_STORED) &&
			has_more(&state->stored, &before->stored, &state->node)) ||
		   (rp_acks_wanted(node, RP_ACK_APPLIED) &&
			has_more(&state->ack, &before->ack, &state->node));
}

/*
 * Capture can read a commit of apply a moment before it is visible. Limit an ack to what is
 * visible, since clients of other members may wait for that.
 */
static void
ack_limit(RpNode *node, P2pVector *ack)
{
	LWLockAcquire(&node->lock, LW_SHARED);
	for (int slot = RP_SELF + 1; slot < node->nmembers; slot++)
	{
		const RpMember *member = &node->members[slot];
		const RpOriginProgress *progress = &node->progress->origins[slot];
		uint64 applied;

		if (member->status != RP_MEMBER_ADMITTED)
			continue;
		LWLockAcquire(&node->progress->lock, LW_SHARED);
		applied = progress->applied_seq;
		LWLockRelease(&node->progress->lock);
		if (applied < p2p_vector_get(ack, &member->origin))
			(void) p2p_vector_set(ack, &member->origin, applied);
	}
	LWLockRelease(&node->lock);
}

/* Return whether this node may acknowledge what it has applied. */
static bool
acks_count(RpNode *node, const P2pIncarnation *incarnation)
{
	return incarnation->stage == P2P_INCARNATION_ESTABLISHED && copy_is_covered(node);
}

void
rp_acks_finish(RpNode *node, P2pAcks *acks)
{
	P2pIncarnation incarnation;

	LWLockAcquire(&node->lock, LW_SHARED);
	incarnation = node->members[RP_SELF].incarnation;
	LWLockRelease(&node->lock);
	acks->incarnation = incarnation.id;
	if (!acks_count(node, &incarnation))
		acks->applied_seq = 0;
}

/* Return whether the logs contain everything that the copy of a join covers. */
static bool
copy_is_covered(RpNode *node)
{
	bool covered = true;

	LWLockAcquire(&node->progress->lock, LW_SHARED);
	for (int slot = RP_SELF + 1; slot < RP_MAX_MEMBERS && covered; slot++)
	{
		P2pMemberLog log = {.stored_seq = node->progress->origins[slot].stored_seq,
							.required_seq = node->progress->origins[slot].required_seq};

		covered = p2p_member_copy_is_covered(&log);
	}
	LWLockRelease(&node->progress->lock);
	return covered;
}

/* Write the dsn of this node, and its serial, to a state. */
static void
own_address(RpNode *node, P2pNodeState *state)
{
	LWLockAcquire(&node->lock, LW_SHARED);
	state->dsn_serial = node->members[RP_SELF].dsn_serial;
	strlcpy(state->dsn, node->members[RP_SELF].dsn, sizeof(state->dsn));
	LWLockRelease(&node->lock);
}

static void
own_turn_message(RpNode *node, P2pNodeState *state)
{
	LWLockAcquire(&node->schema->lock, LW_SHARED);
	state->turn_message = node->schema->turn_message;
	state->turn_session_pid = node->schema->is_wanted ? (uint32) node->schema->turn_session_pid : 0;
	LWLockRelease(&node->schema->lock);
}

/* Copy what this node has found wrong with itself. */
static void
own_report(RpNode *node, P2pReport *report)
{
	int64 checked_us;

	LWLockAcquire(&node->health->lock, LW_SHARED);
	checked_us = node->health->checked_us;
	*report = node->health->report;
	LWLockRelease(&node->health->lock);
	report->age_s = checked_us == 0 ? P2P_NOT_CHECKED
									: (uint32) ((rp_monotonic_us() - checked_us) / USECS_PER_SEC);
}

/* Return the phase that this node publishes in its state. */
static P2pNodePhase
own_phase(RpNode *node)
{
	switch (rp_node_status(node))
	{
		case RP_NODE_LEAVING:
		case RP_NODE_GONE:
			return P2P_PHASE_LEAVING;
		case RP_NODE_ACTIVE:
			return P2P_PHASE_ACTIVE;
		case RP_NODE_NONE:
		case RP_NODE_CREATING:
		case RP_NODE_JOINING:
		case RP_NODE_CATCHUP:
		case RP_NODE_REWINDING:
		case RP_NODE_EVICTED: /* publishes nothing */
			break;
	}
	return P2P_PHASE_JOINING;
}

/* Return whether the state of a slot is passed on to peers. The caller holds RpNode.lock. */
static bool
state_travels(const RpNode *node, int slot)
{
	Assert(LWLockHeldByMe(unconstify(LWLock *, &node->lock)));
	return node->members[slot].state_length > 0 &&
		   (slot == RP_SELF || node->members[slot].status == RP_MEMBER_ADMITTED);
}

void
rp_states_hold(RpNode *node, P2pHeld *held)
{
	LWLockAcquire(&node->lock, LW_SHARED);
	LWLockAcquire(&node->contacts->lock, LW_SHARED);
	held->self = node->members[RP_SELF].origin;
	held->n = 0;
	for (int slot = 0; slot < node->nmembers; slot++)
	{
		const RpMember *member = &node->members[slot];

		if (state_travels(node, slot))
			held->states[held->n++] =
				(P2pHeldState) {{member->origin, node->contacts->members[slot].heard_counter,
								 member->incarnation.id},
								&member->renewal,
								{member->state_bytes, member->state_length}};
	}
	LWLockRelease(&node->contacts->lock);
}

void
rp_states_release(RpNode *node, P2pGossip *gossip)
{
	if (gossip != NULL)
	{
		for (P2pBlock *state = gossip->states; state < gossip->states + gossip->nstates; state++)
			state->bytes = memcpy(palloc(state->length), state->bytes, state->length);
		rp_clones_pass_on(node, gossip);
	}
	LWLockRelease(&node->lock);
}

void
rp_states_write(StringInfo out, P2pMessageKind kind, const P2pGossip *gossip)
{
	size_t size = p2p_gossip_size(gossip);
	P2pWriter w;

	enlargeStringInfo(out, (int) size);
	p2p_writer_init(&w, out->data + out->len, size);
	p2p_put_gossip(&w, kind, gossip);
	Assert(!w.overflow);
	out->len += (int) w.length;
}

/* Recompute group time, and whether it is this node whose clock is wrong. */
void
rp_group_offset_update(RpNode *node)
{
	int64 offsets[RP_MAX_MEMBERS];
	uint32 n = 0;
	int64 median;

	offsets[n++] = 0;
	LWLockAcquire(&node->lock, LW_SHARED);
	LWLockAcquire(&node->contacts->lock, LW_SHARED);
	for (int i = 0; i < node->nmembers; i++)
	{
		const RpMember *member = &node->members[i];
		const RpContact *contact = &node->contacts->members[i];

		if (i != RP_SELF && member->status == RP_MEMBER_ADMITTED && contact->clock_known)
			offsets[n++] = contact->clock_offset_us;
	}
	LWLockRelease(&node->contacts->lock);
	LWLockRelease(&node->lock);

	median = p2p_clock_upper_median(offsets, n);
	LWLockAcquire(&node->contacts->lock, LW_EXCLUSIVE);
	pg_atomic_write_u64(&node->contacts->group_offset_us, (uint64) median);
	node->contacts->clock_is_outlier =
		(median < 0 ? -median : median) > (int64) rp_max_clock_skew_s * 1000000;
	LWLockRelease(&node->contacts->lock);
}
