/*
 * acks.h
 *	  Sends acknowledgements immediately, not with the next gossip, while a client waits for them.
 *
 * A node whose client waits asks the other members to hurry, in its GOSSIP. For a limited time,
 * those members immediately flush the transactions that the client waits for, and send ACKS
 * whenever they have stored or applied more. ACKS are replies to an open PULL, so they need no
 * request of their own. They are not signed.
 *
 * If a client waits for transactions of other origins, ACKS are not enough, and members send their
 * signed state. They also send it while a PULL has much data to transfer, which would delay ACKS.
 * And they send it to a member to which they have no link: a hub passes its wish on
 * (gossip/spread.c).
 */
#ifndef RP_NODE_PROGRESS_ACKS_H
#define RP_NODE_PROGRESS_ACKS_H

#include "postgres.h"

#include "node/progress/leadership.h"
#include "node/progress/pollers.h"
#include "node/progress/sync_state.h"
#include "node/shmem.h"
#include "support/monotonic.h"

/*
 * A node whose client waits asks the other members to send acknowledgements immediately. The
 * request is valid for RP_ACKS_HURRY_MS, and is repeated every RP_ACKS_REPEAT_US.
 */
#define RP_ACKS_HURRY_MS 2000
#define RP_ACKS_REPEAT_US 500000

/*
 * Until when acknowledgements are urgent, for each RpAckKind. The times are monotonic; 0 = never.
 */
typedef struct RpAckHurry
{
	/* until this time, a client of this node waits for other members */
	pg_atomic_uint64 awaited_us[RP_ACK_KINDS];
	/* until this time, another member waits for this node */
	pg_atomic_uint64 wanted_us[RP_ACK_KINDS];
} RpAckHurry;

/* Return the greatest seq of this node that another member is known to store, or 0. */
uint64 rp_seq_stored_elsewhere(RpNode *node);

/*
 * Record that a client of this node waits for acknowledgements of this kind, so that gossip asks
 * the other members to hurry. Call this repeatedly during the wait.
 */
static inline void
rp_acks_await(RpNode *node, RpAckKind kind)
{
	int64 now_us = rp_monotonic_us();
	int64 until_us = (int64) pg_atomic_read_u64(&node->hurry->awaited_us[kind]);

	if (until_us > now_us + RP_ACKS_REPEAT_US)
		return;
	pg_atomic_write_u64(&node->hurry->awaited_us[kind],
						now_us + RP_ACKS_HURRY_MS * INT64CONST(1000));
	if (until_us <= now_us)
		rp_worker_wake(node, RP_WORKER_GOSSIP);
}

/*
 * Return whether a client of this node waits for acknowledgements of this kind from other members.
 */
static inline bool
rp_acks_awaited(RpNode *node, RpAckKind kind)
{
	return (int64) pg_atomic_read_u64(&node->hurry->awaited_us[kind]) > rp_monotonic_us();
}

/* Return whether a client of this node waits for other members to store or apply transactions. */
static inline bool
rp_acks_any_awaited(RpNode *node)
{
	return rp_acks_awaited(node, RP_ACK_STORED) || rp_acks_awaited(node, RP_ACK_APPLIED);
}

/*
 * Record that another member waits for this node's acknowledgements of this kind during the next
 * awaits_ms, and wake the processes that send them. Do nothing if awaits_ms is 0.
 */
static inline void
rp_acks_want(RpNode *node, RpAckKind kind, uint32 awaits_ms)
{
	if (awaits_ms == 0)
		return;
	pg_atomic_write_u64(&node->hurry->wanted_us[kind],
						rp_monotonic_us() + Min(awaits_ms, RP_ACKS_HURRY_MS) * INT64CONST(1000));
	if (kind == RP_ACK_APPLIED)
		rp_worker_wake(node, RP_WORKER_APPLY);
	rp_worker_wake(node, RP_WORKER_GOSSIP);
	rp_pollers_acknowledge(node);
}

/* Return whether another member waits for this node's acknowledgements of this kind. */
static inline bool
rp_acks_wanted(RpNode *node, RpAckKind kind)
{
	return (int64) pg_atomic_read_u64(&node->hurry->wanted_us[kind]) > rp_monotonic_us();
}

/* Return whether a member waits for this node to store or apply transactions. A leader always does.
 */
static inline bool
rp_acks_any_wanted(RpNode *node)
{
	return rp_acks_wanted(node, RP_ACK_STORED) || rp_acks_wanted(node, RP_ACK_APPLIED) ||
		   rp_election_runs(node);
}

/*
 * Wake the processes that send acknowledgements to waiting members. Call this after this node has
 * applied more transactions.
 */
static inline void
rp_acks_advanced(RpNode *node)
{
	rp_pollers_acknowledge(node);
	if (rp_acks_wanted(node, RP_ACK_STATE))
		rp_worker_wake(node, RP_WORKER_GOSSIP);
}

#endif /* RP_NODE_PROGRESS_ACKS_H */
