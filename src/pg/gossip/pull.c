/*
 * pull.c
 *	  Which peer to ask for each origin's batches, and how a reply is verified.
 *
 * There is one change log per origin. The gossip worker is its only writer and keeps a cursor to
 * the end of its contiguous part. For each origin it chooses the first of these that can be asked:
 *
 * - the member between the origin and this node (core/p2p_topology.h; groups of up to four nodes at
 *   one location have none, and neither have spokes), as long as it keeps up with what the origin
 *   itself reports,
 * - the origin,
 * - the best relay (core/p2p_plan.h).
 *
 * A peer that does not deliver what it says it stores comes last (pull_delivery.c).
 *
 * One long poll (PULL) then asks a peer for all origins for which it was chosen. A batch in the
 * reply passes these steps:
 *
 *	  reply -> parse -> known origin? -> the next one? -> group and body correct?
 *	      -> continues the hash chain? -> (a run of such batches) -> signature of the last
 *	      -> is the body well-formed? (core/p2p_body_check.c)
 *	      -> append -> (all replies) -> write: apply and other peers can have it
 *	      -> (soon) fsync -> publish as stored
 *
 * For example, the log of origin A ends at seq 40 here, and a reply has three batches of A: 38-40,
 * 41-43 and 44. The first is a duplicate, and is ignored. The second must contain the hash of the
 * last batch in the log, and the third the hash of the second. If A's signature of the third is
 * valid, both are appended, and the cursor is at 44. A batch 46 would leave a gap, so another peer
 * would be asked.
 *
 * The sender of a batch does not matter: only the signature of its origin makes it valid. Each
 * batch contains the hash of the previous one, signature included. So in a run of consecutive
 * batches the signature of the last one vouches for all, and only that one is verified. If it is
 * invalid, each batch of the run is verified. A refused batch is counted and noted at the link to
 * the peer that sent it. That peer is not asked for this origin for PENALTY_US; another peer is.
 * Nothing that a peer sends raises an ERROR.
 *
 * After a full reply the next PULL is sent before the batches are durable, so that both sides work
 * at the same time. Cursors therefore run ahead of what is published as stored, which is durable.
 * pull_store.c describes how batches get to apply, to other peers and to disk. A long batch arrives
 * in fragments, and takes the steps above when it is complete (pull_fragments.c).
 *
 * Where a log may begin: at the origin's first batch (seq 1, previous hash zero); on a node that
 * joined, anywhere up to the end of what its copy covers. The part that the copy covers contains
 * the versions of the copied rows, and only the donor of the copy may provide it. Another member
 * may have trimmed some of these versions, because they are stable there. But a change that is
 * concurrent with them may still be on its way to this node, which then needs them for the
 * comparison. The donor keeps them until this node acknowledges them (membership/member_states.c).
 *
 * The log of a member that left or was evicted is pulled up to its last seq, from any member that
 * has it. An evicted node itself is never asked (membership/evict.c).
 */
#include "postgres.h"

#include "miscadmin.h"
#include "utils/memutils.h"

#include "gossip/link_errors.h"
#include "gossip/pull_delivery.h"
#include "gossip/pull_fragments.h"
#include "gossip/pull_refill.h"
#include "gossip/pull_store.h"
#include "link/linkage.h"
#include "log/log_pack.h"
#include "node/progress/acks.h"
#include "node/progress/contacts.h"
#include "node/progress/pollers.h"
#include "node/progress/progress.h"
#include "node/status/incarnation.h"
#include "node/subjects/stats.h"
#include "support/monotonic.h"
#include "support/settings.h"

#include "p2p_body.h"
#include "p2p_body_check.h"
#include "p2p_plan.h"
#include "p2p_topology.h"

#define PENALTY_US 5000000
/* A relay may have a transaction this much later than its origin. */
#define RELAY_TIMEOUT_US 1000000
/*
 * If the origin is at another location, a relay here may be late as long as it delivers anything in
 * this time. The line between the locations is slow then, and would be even slower if all asked the
 * origin.
 */
#define REMOTE_TIMEOUT_US 10000000
/*
 * A peer adds no further batch to its reply after this many bytes. With one more batch the reply
 * still fits into the default of work_mem; beyond that the peer's server would write it to a
 * temporary file.
 */
#define PULL_BYTES (2 * 1024 * 1024)
/* The least limit, if replp2p.remote_bandwidth is low. */
#define PULL_LEAST_BYTES 8192
/* A broken connection loses at most twice as much: one second of a line with 64 kB/s. */
#define REPLY_BYTES (32 * 1024)

static void member_copy(RpPull *pull, int slot);
static int choose_relay(RpPull *pull, int slot, const bool *reachable);
static int choose_source(RpPull *pull, int slot, const bool *reachable, const int64 *rtt_us);
static bool fragment_receive(RpPull *pull, int peer, const P2pBlock *bytes, RpPullTaken *taken,
							 char **error);
static bool batch_receive(RpPull *pull, int peer, const P2pBlock *bytes, RpPullTaken *taken,
						  char **error);
static void batch_run_add(PulledLog *log, const P2pBatch *batch, const P2pBlock *bytes);
static void batch_run_append(RpPull *pull, int slot, int peer, RpPullTaken *taken);
static void batch_parse_again(const P2pBlock *bytes, P2pBatch *batch);
static P2pStatus batch_check_body(RpPull *pull, const PulledLog *log, const P2pBatch *batch);
static void peer_penalise(RpPull *pull, int slot, int peer);
static void refuse_batch(RpPull *pull, int slot, int peer, bool is_fault, const char *why);

/* Create the state of pulling, with no log open. */
RpPull *
rp_pull_make(RpNode *node, const RpIdentity *me)
{
	MemoryContext context =
		AllocSetContextCreate(CurrentMemoryContext, "replp2p pull", ALLOCSET_DEFAULT_SIZES);
	RpPull *pull = MemoryContextAllocZero(context, sizeof(RpPull));

	pull->context = context;
	pull->node = node;
	pull->me = me;
	return pull;
}

/* Set the donor of the copy with which this node began. */
void
rp_pull_donor_set(RpPull *pull, const P2pId *donor)
{
	pull->donor = *donor;
}

/* Follow the membership: open the logs of new members, and restore batches from the WAL. */
void
rp_pull_refresh(RpPull *pull)
{
	RpSlotSet opened = {0};
	bool any = false;

	/* a possible clone whose logs may be shared pulls nothing until an operator confirms it */
	if (pull->nslots == 0 && rp_logs_may_be_shared(pull->node->dboid))
		return;
	LWLockAcquire(&pull->node->lock, LW_SHARED);
	pull->nslots = pull->node->nmembers;
	pull->logs[RP_SELF].is_spoke = pull->node->members[RP_SELF].is_spoke;
	pull->is_hub = pull->node->members[RP_SELF].role == RP_ROLE_RELAY;
	LWLockRelease(&pull->node->lock);
	for (int slot = RP_SELF + 1; slot < pull->nslots; slot++)
	{
		PulledLog *log = &pull->logs[slot];
		bool was_open = log->writer != NULL;

		member_copy(pull, slot);
		if (!was_open && log->origin.epoch != 0)
		{
			log->source = -1;
			rp_pull_open_log(pull, slot);
			rp_slots_add(&opened, slot);
			any = true;
		}
	}
	if (!any && pull->refilled)
		return;
	rp_pull_refill(pull, &opened);
	pull->refilled = true;
	rp_pull_announce(pull, &opened);
}

/* Copy a member's entry from shared memory. Epochs start at 1, so 0 means that there is none. */
static void
member_copy(RpPull *pull, int slot)
{
	const RpMember *member = &pull->node->members[slot];
	const RpOriginProgress *progress = &pull->node->progress->origins[slot];
	PulledLog *log = &pull->logs[slot];

	LWLockAcquire(&pull->node->lock, LW_SHARED);
	if (member->status != RP_MEMBER_FREE && member->has_log)
	{
		log->origin = member->origin;
		strlcpy(log->name, member->name, sizeof(log->name));
		memcpy(log->public_key, member->public_key, sizeof(log->public_key));
		log->left = member->status == RP_MEMBER_LEFT ||
					(member->status == RP_MEMBER_EVICTED && pull->node->cuts_known);
		log->left_seq = member->left_seq;
		log->is_hub = member->role == RP_ROLE_RELAY;
		log->is_spoke = member->is_spoke;
		log->linked = (RpSlotSet) {0};
		for (int other = 0; other < pull->nslots; other++)
		{
			if (other == slot || rp_members_are_linked(pull->node, slot, other))
				rp_slots_add(&log->linked, other);
		}
		LWLockAcquire(&pull->node->progress->lock, LW_SHARED);
		log->required_seq = progress->required_seq;
		log->covered_seq = Max(progress->required_seq, progress->applied_seq);
		LWLockRelease(&pull->node->progress->lock);
	}
	LWLockRelease(&pull->node->lock);
}

/*
 * Note what a member stores. If a relay is asked for its batches, the relay must soon have them
 * too.
 */
void
rp_pull_heard(RpPull *pull, int slot, const P2pNodeState *state)
{
	PulledLog *log = &pull->logs[slot];

	log->stored = state->stored;
	log->oldest = state->oldest;
	log->heard = true;
	strlcpy(log->location, state->location, sizeof(log->location));
	if (log->over_relay)
		p2p_relay_expect(&log->trust, p2p_vector_get(&state->stored, &log->origin), log->cursor.seq,
						 rp_monotonic_us());
}

bool
rp_pull_is_remote(const RpPull *pull, int slot)
{
	return pull->logs[slot].heard && strcmp(pull->logs[slot].location, rp_location) != 0;
}

/* Make the plan stale if a relay lags, so that its origin is asked instead. */
void
rp_pull_watch(RpPull *pull)
{
	int64 now = rp_monotonic_us();

	for (int slot = RP_SELF + 1; slot < pull->nslots; slot++)
	{
		PulledLog *log = &pull->logs[slot];

		if (log->over_relay &&
			(p2p_relay_detect_late(&log->trust, log->cursor.seq, now,
								   rp_pull_is_remote(pull, slot) ? REMOTE_TIMEOUT_US
																 : RELAY_TIMEOUT_US) ||
			 p2p_relay_detect_slow(&log->trust, &pull->logs[log->source].origin, log->cursor.seq,
								   now)))
			pull->stale_us = now;
	}
}

/* Choose the peer to ask for each origin. */
void
rp_pull_plan(RpPull *pull, const bool *reachable)
{
	int64 rtt_us[RP_MAX_MEMBERS];

	LWLockAcquire(&pull->node->contacts->lock, LW_SHARED);
	for (int i = 0; i < pull->nslots; i++)
	{
		int64 measured = pull->node->contacts->members[i].rtt_us;

		rtt_us[i] = measured >= 0 ? measured : PG_INT64_MAX;
	}
	LWLockRelease(&pull->node->contacts->lock);

	pull->stale_us = 0;
	for (int slot = RP_SELF + 1; slot < pull->nslots; slot++)
	{
		PulledLog *log = &pull->logs[slot];
		bool is_wanted = log->writer != NULL && !rp_pull_is_complete(log);
		int source = is_wanted ? choose_relay(pull, slot, reachable) : -1;

		log->over_relay = source >= 0;
		if (is_wanted && !log->over_relay)
		{
			p2p_relay_forget(&log->trust);
			source = choose_source(pull, slot, reachable, rtt_us);
		}
		log->source = source;
	}

	LWLockAcquire(&pull->node->contacts->lock, LW_EXCLUSIVE);
	for (int slot = RP_SELF + 1; slot < pull->nslots; slot++)
		pull->node->contacts->members[slot].pull_source = pull->logs[slot].source;
	LWLockRelease(&pull->node->contacts->lock);
}

/* Make the plan stale at this time, if not earlier. */
static void
pull_schedule_plan(RpPull *pull, int64 at_us)
{
	pull->stale_us = pull->stale_us == 0 ? at_us : Min(pull->stale_us, at_us);
}

/*
 * Return the slot of the relay between an origin and this node; -1 if there is none, or it cannot
 * be asked now.
 */
static int
choose_relay(RpPull *pull, int slot, const bool *reachable)
{
	const PulledLog *log = &pull->logs[slot];
	int64 now = rp_monotonic_us();
	P2pTopologyNode places[RP_MAX_MEMBERS];
	int slots[RP_MAX_MEMBERS];
	uint32 n = 1;
	uint32 origin = 0;
	uint32 relay;

	if (!reachable[slot] || log->is_spoke || pull->logs[RP_SELF].is_spoke ||
		rp_node_status(pull->node) != RP_NODE_ACTIVE)
		return -1;
	places[0] = (P2pTopologyNode) {pull->me->self, true, pull->is_hub, rp_location};
	for (int peer = RP_SELF + 1; peer < pull->nslots; peer++)
	{
		const PulledLog *other = &pull->logs[peer];

		if (other->writer == NULL || other->left || other->is_spoke)
			continue;
		if (peer == slot)
			origin = n;
		places[n] = (P2pTopologyNode) {other->origin,
									   reachable[peer] &&
										   !p2p_relay_is_replaced(&log->trust, &other->origin, now),
									   other->is_hub, other->location};
		slots[n++] = peer;
	}
	if (!p2p_topology_relay((P2pTopology) rp_topology, places, n, 0, origin, &relay) ||
		!reachable[slots[relay]] || log->penalty_us[slots[relay]] > now ||
		p2p_delivery_is_distrusted(&log->deliveries[slots[relay]], now))
		return -1;
	if (p2p_relay_is_trusted(&log->trust, now))
		return slots[relay];
	pull_schedule_plan(pull, log->trust.avoid_until_us);
	return -1;
}

/*
 * Return the slot of the peer to ask for one origin, -1 = none. The plan becomes stale when a
 * penalty ends.
 */
static int
choose_source(RpPull *pull, int slot, const bool *reachable, const int64 *rtt_us)
{
	const PulledLog *log = &pull->logs[slot];
	int64 now = rp_monotonic_us();
	/* only the donor is sure to have the versions of the copied rows */
	bool donor_only =
		log->cursor.seq < log->required_seq && rp_node_status(pull->node) == RP_NODE_CATCHUP;
	P2pPlanPeer peers[RP_MAX_MEMBERS];
	int slots[RP_MAX_MEMBERS];
	uint32 n = 0;
	P2pVector mine;
	uint32 choice;

	for (int peer = RP_SELF + 1; peer < pull->nslots; peer++)
	{
		const PulledLog *other = &pull->logs[peer];
		int64 until = log->penalty_us[peer];

		if (!reachable[peer] || other->writer == NULL)
			continue;
		if (donor_only && p2p_id_compare(&other->origin.id, &pull->donor) != 0)
			continue;
		if (until > now)
		{
			pull_schedule_plan(pull, until);
			continue;
		}
		peers[n].origin = other->origin;
		peers[n].reachable = true;
		peers[n].distrusted = p2p_delivery_is_distrusted(&log->deliveries[peer], now);
		if (peers[n].distrusted)
			pull_schedule_plan(pull, log->deliveries[peer].distrust_until_us);
		if (peer != slot)
			peers[n].distrusted |= !rp_delivery_is_possible(log, other);
		peers[n].is_indirect = !rp_slots_has(&log->linked, peer);
		peers[n].is_current = peer == log->source;
		peers[n].rtt_us = rtt_us[peer];
		peers[n].stored = other->heard ? &other->stored : NULL;
		slots[n++] = peer;
	}
	p2p_vector_clear(&mine);
	(void) p2p_vector_set(&mine, &log->origin, log->cursor.seq);
	p2p_plan_pulls(peers, n, &log->origin, 1, &mine, &choice);
	return choice == P2P_PLAN_NOBODY ? -1 : slots[choice];
}

/* Return whether a new plan is due. */
bool
rp_pull_plan_is_stale(const RpPull *pull)
{
	return pull->stale_us != 0 && rp_monotonic_us() >= pull->stale_us;
}

/*
 * Return how many bytes a reply of a peer may have. If the line to it has a limit, that is what it
 * can carry in a quarter of a second.
 */
static uint32
reply_limit(const RpPull *pull, int peer)
{
	if (rp_remote_bandwidth_kb == 0 || rp_remote_bandwidth_kb >= PULL_BYTES / 256 ||
		!rp_pull_is_remote(pull, peer))
		return PULL_BYTES;
	return Max((uint32) rp_remote_bandwidth_kb * 256, PULL_LEAST_BYTES);
}

/* Return the request for the batches after the end of a log. */
static P2pPullWant
want_of(const PulledLog *log)
{
	return (P2pPullWant) {.origin = log->origin,
						  .after_seq = log->cursor.seq,
						  .parts = log->cursor.parts,
						  .offset = rp_fragments_length(log),
						  .from_start = !log->cursor.started && log->covered_seq > 0};
}

void
rp_pull_write(StringInfo message, const P2pPull *request)
{
	P2pWriter w;

	enlargeStringInfo(message, P2P_PULL_MAX_SIZE);
	p2p_writer_init(&w, message->data + message->len, P2P_PULL_MAX_SIZE);
	p2p_put_pull(&w, request);
	Assert(!w.overflow);
	message->len += (int) w.length;
}

/* A node that catches up after its join may need a log from its donor. */
bool
rp_pull_takes_push(const RpPull *pull, int peer)
{
	const PulledLog *log = &pull->logs[peer];

	return log->writer != NULL && rp_node_status(pull->node) != RP_NODE_CATCHUP &&
		   log->penalty_us[peer] <= rp_monotonic_us();
}

void
rp_pull_request_push(RpPull *pull, int peer, P2pPull *request)
{
	request->max_bytes = request->reply_bytes = reply_limit(pull, peer);
	request->wants[request->nwants++] = want_of(&pull->logs[peer]);
}

bool
rp_pull_receive_pushed(RpPull *pull, int peer, const void *bytes, size_t length, char **error)
{
	RpPullTaken taken;

	memset(&pull->asked[peer], 0, sizeof(RpSlotSet)); /* this answers no PULL, so it owes nothing */
	if (rp_pull_receive(pull, peer, bytes, length, &taken, error))
		return true;
	peer_penalise(pull, peer, peer);
	return false;
}

/* Append the PULL for all origins for which the peer was chosen. */
bool
rp_pull_request(RpPull *pull, int peer, RpPullManner manner, StringInfo request)
{
	P2pPull *message = palloc0(sizeof(P2pPull));
	RpSlotSet *asked = &pull->asked[peer];

	memset(asked, 0, sizeof(*asked));
	message->wait_ms = (uint32) rp_poll_timeout_ms;
	message->max_bytes = pull->max_bytes[peer] = reply_limit(pull, peer);
	message->max_replies = manner.max_replies;
	message->reply_bytes = pull->max_bytes[peer] = Min(message->max_bytes, REPLY_BYTES);
	message->continues = manner.continues && message->max_bytes == PULL_BYTES;
	for (int slot = RP_SELF + 1; slot < pull->nslots; slot++)
	{
		const PulledLog *log = &pull->logs[slot];

		if (log->writer == NULL || log->source != peer || rp_pull_is_complete(log))
			continue;
		message->wants[message->nwants++] = want_of(log);
		rp_slots_add(asked, slot);
		rp_delivery_asked(pull, peer, slot);
	}
	if (message->nwants == 0 && !rp_acks_any_awaited(pull->node))
		return false;
	rp_pull_write(request, message);
	return true;
}

/* Return whether the last PULL to a peer asked for exactly what the plan wants from it now. */
bool
rp_pull_request_is_current(const RpPull *pull, int peer)
{
	for (int slot = RP_SELF + 1; slot < pull->nslots; slot++)
	{
		const PulledLog *log = &pull->logs[slot];

		if (log->writer != NULL && !rp_pull_is_complete(log) &&
			((log->source == peer) != rp_slots_has(&pull->asked[peer], slot) ||
			 (log->source == peer && log->asked_after[peer] == RP_TRUNCATED_SINCE)))
			return false;
	}
	return true;
}

/* Verify the batches of a reply and append them to their logs. */
bool
rp_pull_receive(RpPull *pull, int peer, const void *bytes, size_t length, RpPullTaken *taken,
				char **error)
{
	RpContact *contact = &pull->node->contacts->members[peer];
	P2pReader r;
	P2pBlock block;
	P2pStatus status = P2P_OK;
	bool sound = true;

	memset(taken, 0, sizeof(*taken));
	taken->full = length + 1 >= pull->max_bytes[peer]; /* with the kind byte */
	for (int slot = 0; slot < pull->nslots; slot++)
	{
		PulledLog *log = &pull->logs[slot];

		log->skip = false;
		log->delivered = false;
		log->run = NULL;
		log->nrun = log->max_run = 0;
		log->run_end = log->cursor;
	}
	p2p_reader_init(&r, bytes, length);
	while (sound && (status = p2p_pull_reply_next(&r, &block)) == P2P_OK)
	{
		CHECK_FOR_INTERRUPTS();
		sound = p2p_is_fragment(&block) ? fragment_receive(pull, peer, &block, taken, error)
										: batch_receive(pull, peer, &block, taken, error);
	}
	for (int slot = 0; slot < pull->nslots; slot++)
		batch_run_append(pull, slot, peer, taken);
	rp_fragments_publish(pull);
	if (!sound)
		return false;
	if (status != P2P_END)
	{
		*error = psprintf("malformed reply: %s", p2p_status_text(status));
		return false;
	}
	if (rp_delivery_judge(pull, peer, !taken->full))
		pull->stale_us = rp_monotonic_us();
	LWLockAcquire(&pull->node->contacts->lock, LW_EXCLUSIVE);
	contact->bytes_received += (int64) length;
	contact->batches_received += taken->seen;
	LWLockRelease(&pull->node->contacts->lock);
	return true;
}

/* Keep a fragment, and receive the batch that it completes. Returns false like batch_receive(). */
static bool
fragment_receive(RpPull *pull, int peer, const P2pBlock *bytes, RpPullTaken *taken, char **error)
{
	P2pFragment fragment;
	P2pBlock batch;
	RpFragmentFate fate;
	bool sound = true;
	int slot;

	if (p2p_get_fragment(bytes, &fragment) != P2P_OK)
	{
		*error = "malformed fragment of a batch";
		return false;
	}
	slot = rp_member_by_origin(pull->node, &fragment.origin);
	fate = rp_fragment_add(pull, peer, slot, &fragment, &batch);
	taken->has_fragment |= fate == RP_FRAGMENT_KEPT;
	if (fate == RP_FRAGMENT_KEPT && rp_pull_is_remote(pull, slot))
		p2p_relay_advance(&pull->logs[slot].trust, rp_monotonic_us());
	if (fate == RP_FRAGMENT_MISPLACED)
		peer_penalise(pull, slot, peer);
	if (fate == RP_FRAGMENT_COMPLETES)
	{
		sound = batch_receive(pull, peer, &batch, taken, error);
		if (!sound)
			peer_penalise(pull, slot, peer);
	}
	return sound;
}

/*
 * Accept one batch if it is the next one of its log. Returns false if the whole reply is unusable.
 */
static bool
batch_receive(RpPull *pull, int peer, const P2pBlock *bytes, RpPullTaken *taken, char **error)
{
	P2pBatch batch;
	P2pStatus status = p2p_batch_parse(bytes->bytes, bytes->length, &batch);
	PulledLog *log;
	int slot;

	taken->seen++;
	/* the origin has a newer release; the batches of other origins in the reply are still usable */
	if (status == P2P_BAD_VERSION)
	{
		bool known;

		slot = rp_member_by_origin(pull->node, &batch.origin);
		known = slot > RP_SELF && slot < pull->nslots;
		refuse_batch(
			pull, known ? slot : -1, peer, false,
			psprintf("it uses protocol version %d, but this node supports only versions up to %d; "
					 "update replp2p on this node",
					 batch.protocol, p2p_versions.newest));
		if (known)
		{
			pull->logs[slot].skip = true;
			pull->logs[slot].delivered = true; /* the peer does deliver what it advertises */
		}
		return true;
	}
	if (status != P2P_OK)
	{
		pg_atomic_fetch_add_u64(&pull->node->stats->refused_batches, 1);
		*error = psprintf("malformed batch: %s", p2p_status_text(status));
		return false;
	}
	slot = rp_member_by_origin(pull->node, &batch.origin);
	if (slot <= RP_SELF || slot >= pull->nslots || pull->logs[slot].writer == NULL)
	{
		refuse_batch(pull, -1, peer, false, "it is from an origin that was not requested");
		return true;
	}
	log = &pull->logs[slot];
	rp_delivery_received(pull, peer, slot, &batch);
	/* an earlier batch of this origin in the reply was not accepted, so this one cannot follow */
	if (log->skip)
		return true;
	switch (p2p_cursor_judge(&log->run_end, &batch.span))
	{
		case P2P_ARRIVAL_DUPLICATE:
			return true;
		case P2P_ARRIVAL_GAP:
			/*
			 * This can happen with honest peers: two were asked for the beginning of an empty log
			 * and keep different lengths of it. Ask another one first.
			 */
			peer_penalise(pull, slot, peer);
			log->skip = true;
			return true;
		case P2P_ARRIVAL_NEXT:
			break;
	}
	if (p2p_batch_check(&batch, &pull->me->group, log->public_key) == P2P_OK &&
		rp_pull_judge_place(log, &log->run_end, &batch) == NULL)
	{
		/* the signature of a placeholder does not vouch for the early batch before it */
		if (!p2p_batch_is_chained(&batch, &log->run_end))
			batch_run_append(pull, slot, peer, taken);
		if (!log->skip)
			batch_run_add(log, &batch, bytes);
		return true;
	}
	/* The batch is bad. Keep the good ones before it, and find the reason for the refusal. */
	batch_run_append(pull, slot, peer, taken);
	if (log->skip)
		return true;
	status = p2p_batch_verify(&batch, bytes->bytes, &pull->me->group, log->public_key);
	refuse_batch(pull, slot, peer, status != P2P_OK,
				 status != P2P_OK ? p2p_status_text(status)
								  : rp_pull_judge_place(log, &log->cursor, &batch));
	log->skip = true;
	return true;
}

/*
 * Add a batch to the run that waits for a signature. The bytes and the list live until the step
 * ends.
 */
static void
batch_run_add(PulledLog *log, const P2pBatch *batch, const P2pBlock *bytes)
{
	if (log->nrun == log->max_run)
	{
		log->max_run = Max(16, log->max_run * 2);
		log->run = log->run == NULL ? palloc(log->max_run * sizeof(P2pBlock))
									: repalloc_huge(log->run, log->max_run * sizeof(P2pBlock));
	}
	log->run[log->nrun++] = *bytes;
	p2p_batch_append(batch, &log->run_end);
}

/* Append the run if its last signature is valid, else the batches before the first invalid one. */
static void
batch_run_append(RpPull *pull, int slot, int peer, RpPullTaken *taken)
{
	PulledLog *log = &pull->logs[slot];
	const P2pBlock *last;
	P2pBatch batch;
	/* a commit waits for this batch, so its signature is verified while the log is flushed */
	bool overlaps = log->nrun == 1 && peer == slot && rp_pull_flush_is_awaited(pull, log);
	bool vouched;

	if (log->nrun == 0)
		return;
	last = &log->run[log->nrun - 1];
	batch_parse_again(last, &batch);
	vouched = overlaps ||
			  p2p_batch_verify(&batch, last->bytes, &pull->me->group, log->public_key) == P2P_OK;
	for (uint32 i = 0; i < log->nrun; i++)
	{
		const P2pBlock *bytes = &log->run[i];
		P2pStatus status = P2P_OK;

		batch_parse_again(bytes, &batch);
		if (!vouched)
			status = p2p_batch_verify(&batch, bytes->bytes, &pull->me->group, log->public_key);
		if (status == P2P_OK)
			status = batch_check_body(pull, log, &batch);
		if (status == P2P_OK && overlaps)
			status = rp_pull_append_flushing(pull, slot, &batch, bytes);
		else if (status == P2P_OK)
			rp_pull_append(pull, log, &batch, bytes);
		if (status != P2P_OK)
		{
			refuse_batch(pull, slot, peer, true, p2p_status_text(status));
			log->skip = true;
			break;
		}
		taken->batches++;
		if (batch.span.final)
			taken->transactions += batch.span.last_seq - batch.span.first_seq + 1;
	}
	log->nrun = 0;
	log->run_end = log->cursor;
	if (rp_pull_is_remote(pull, slot))
		p2p_relay_advance(&log->trust, rp_monotonic_us());
}

/* Check the body of a batch that is the next one of its log, and genuine. */
static P2pStatus
batch_check_body(RpPull *pull, const PulledLog *log, const P2pBatch *batch)
{
	const void *body = batch->body;
	void *unpacked = NULL;
	P2pStatus status = P2P_OK;

	if (rp_raw_stamps)
		return P2P_OK; /* a test breaks the rule for stamps */
	if (pull->body_memory == NULL)
		pull->body_memory = MemoryContextAlloc(pull->context, p2p_body_reader_memory());
	if (batch->compression != P2P_COMPRESSION_NONE)
	{
		body = unpacked = palloc_extended(Max(batch->raw_length, 1), MCXT_ALLOC_HUGE);
		status = rp_log_unpack_into(batch, unpacked);
	}
	if (status == P2P_OK)
		status = p2p_body_check(batch, body, batch->raw_length,
								p2p_batch_is_chained(batch, &log->cursor) ? log->stamp : 0,
								pull->body_memory);
	if (unpacked != NULL)
		pfree(unpacked);
	return status;
}

/* Parse a batch that was parsed before. */
static void
batch_parse_again(const P2pBlock *bytes, P2pBatch *batch)
{
	if (p2p_batch_parse(bytes->bytes, bytes->length, batch) != P2P_OK)
		elog(ERROR, "batch has changed in memory");
}

/* Do not ask the peer for this origin for PENALTY_US. */
static void
peer_penalise(RpPull *pull, int slot, int peer)
{
	int64 now = rp_monotonic_us();

	pull->logs[slot].penalty_us[peer] = now + PENALTY_US;
	pull->stale_us = now; /* a new plan is due now */
}

/*
 * Count and note a refused batch. slot: of its origin, -1 = unknown. is_fault: an honest member
 * would not have stored it either, so the peer is at fault, and not only the origin.
 */
static void
refuse_batch(RpPull *pull, int slot, int peer, bool is_fault, const char *why)
{
	char text[RP_ERROR_TEXT_SIZE];

	pg_atomic_fetch_add_u64(&pull->node->stats->refused_batches, 1);
	if (slot >= 0)
		snprintf(text, sizeof(text), "refused a batch of origin \"%s\": %s", pull->logs[slot].name,
				 why);
	else
		snprintf(text, sizeof(text), "refused a batch: %s", why);
	if (is_fault)
		rp_peer_fault_record(pull->node, peer, text);
	else
		rp_peer_error_record(pull->node, peer, text);
	if (slot >= 0)
		peer_penalise(pull, slot, peer);
}

bool
rp_pull_refused(RpPull *pull, int peer, const P2pOrigin *origin)
{
	int slot = rp_member_by_origin(pull->node, origin);

	if (slot <= RP_SELF || slot >= pull->nslots)
		return false;
	peer_penalise(pull, slot, peer);
	return true;
}
