/*
 * flow_state.h
 *	  Flow control in shared memory. gossip/flow.c sets the limit, and guard/delay.c enforces it.
 *
 * The unit of work is a WAL record of a client's transaction. Like the effort of apply, that grows
 * with rows, indexes and large values, and the server counts it anyway.
 */
#ifndef RP_NODE_SUBJECTS_FLOW_STATE_H
#define RP_NODE_SUBJECTS_FLOW_STATE_H

#include "postgres.h"

#include "node/shmem.h"
#include "support/monotonic.h"
#include "p2p_share.h"

/* What flow control has concluded about a member. */
typedef enum RpFlowVerdict
{
	RP_FLOW_OFF = 0,
	RP_FLOW_IGNORED, /* there is no link to it, or it is not active */
	RP_FLOW_STALLED,
	RP_FLOW_APPLYING,
	RP_FLOW_LIMITING /* the limit is for this member */
} RpFlowVerdict;

typedef struct RpFlowMember
{
	/* Writer: gossip. */
	RpFlowVerdict verdict;
	int64 lag_us;
	/* The transactions that have waited for this member. Writers: clients. */
	int64 delayed;
	int64 delayed_us;
} RpFlowMember;

typedef struct RpFlow
{
	LWLock lock; /* for all fields that are not atomic */

	pg_atomic_uint32 max_lag_ms; /* in effect; 0 = off; writer: gossip */
	/* The limit expires at this monotonic time, in case gossip hangs; 0 = no limit; writer: gossip.
	 */
	pg_atomic_uint64 limit_until_us;
	pg_atomic_uint64 work; /* of all commits while max_lag_ms was set; writers: clients */

	P2pShare share; /* writers: gossip and clients */
	int slowest;    /* the slot for which the limit is; writer: gossip */
	int64 delay_us; /* moving average of the waits under this limit; writers: clients, and gossip
					   clears it */
	RpFlowMember members[RP_MAX_MEMBERS];
} RpFlow;

/* Return whether the rate of writes has a limit now. Takes no lock. */
static inline bool
rp_flow_is_limited(RpFlow *flow)
{
	int64 until_us = (int64) pg_atomic_read_u64(&flow->limit_until_us);

	return until_us != 0 && rp_monotonic_us() < until_us;
}

/* Zero the counters of the member in `slot`. */
static inline void
rp_flow_counters_reset(RpFlow *flow, int slot)
{
	LWLockAcquire(&flow->lock, LW_EXCLUSIVE);
	flow->members[slot].delayed = 0;
	flow->members[slot].delayed_us = 0;
	LWLockRelease(&flow->lock);
}

#endif /* RP_NODE_SUBJECTS_FLOW_STATE_H */
