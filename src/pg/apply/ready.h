/*
 * ready.h
 *	  Which transactions of other nodes can be applied now.
 */
#ifndef RP_APPLY_READY_H
#define RP_APPLY_READY_H

#include "postgres.h"

#include "p2p_body.h"

#include "apply/stream.h"
#include "node/apply_status.h"
#include "node/shmem.h"
#include "support/backoff.h"

/* What the worker knows of one member. */
typedef struct RpApplyOrigin
{
	int slot;
	RpStream *stream;       /* NULL: not created yet, for a new member */
	uint64 applied_seq;     /* writer: this worker only */
	RpBackoff retry;        /* after a failure of the next transaction */
	XLogRecPtr capture_lsn; /* the next transaction waits until capture has read up to here */
	/* since when a trigger has blocked the next transaction, monotonic; 0 = not blocked */
	int64 prevented_us;
	P2pVector *deps;      /* of an evicted member's next transaction, if it waits; or NULL */
	uint64 deps_seq;      /* the transaction that has these deps */
	uint64 alone_until;   /* transactions up to this seq are applied one by one */
	uint64 careful_until; /* transactions up to this seq are applied without runs */
	/* the previous worker exited in this transaction: fire triggers after each change */
	uint64 suspect_seq;
	uint64 alone;       /* how many are applied one by one after a failed group */
	uint64 begun_early; /* seq of the last transaction that was begun early */
} RpApplyOrigin;

/* What the worker knows of each member, by slot. apply.c and commit.c maintain it. */
extern RpApplyOrigin rp_apply_origins[RP_MAX_MEMBERS];

/* Call once, when the worker starts. */
void rp_apply_ready_init(RpNode *of_node);
/* Read the clock by which stamps are judged. Call before looking for the next transaction. */
void rp_apply_ready_begin(void);
/*
 * Return whether the transaction that follows after_seq is here, perhaps in part, and may
 * be applied. If not, *state says why.
 */
bool rp_apply_next_is_ready(const RpApplyOrigin *origin, uint64 after_seq, P2pBegin *begin,
							const P2pVector **deps, RpApplyState *state);
/*
 * Return whether changes may leave work that apply has to do between transactions. No large
 * transaction is begun early then.
 */
bool rp_apply_has_followers(RpNode *node);
/* Let the worker wake up at this time, monotonic, or earlier. */
void rp_apply_wake_by(int64 at_us);
/* Return the earliest requested wake-up time since the last reset; 0: there is none. */
int64 rp_apply_wake_us(void);
void rp_apply_wake_reset(void);
/* Return whether an origin other than slot has a whole transaction that may be applied now. */
bool rp_apply_others_are_ready(int slot);

#endif /* RP_APPLY_READY_H */
