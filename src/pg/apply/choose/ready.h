/*
 * ready.h
 *	  Which transactions of other nodes can be applied now.
 */
#ifndef RP_APPLY_READY_H
#define RP_APPLY_READY_H

#include "postgres.h"

#include "p2p_body.h"

#include "apply/choose/stream.h"
#include "node/progress/apply_status.h"
#include "node/shmem.h"
#include "support/backoff.h"

/*
 * The apply worker's private state for one origin: its progress, and how its next transaction is to
 * be retried.
 */
typedef struct RpApplyOrigin
{
	int slot;
	RpStream *stream;    /* reads the origin's log; NULL until the worker has noticed the member */
	uint64 applied_seq;  /* last seq that is applied; only the apply worker writes it */
	uint64 queued_seq;   /* last seq in an open commit group, or in the queue of backlog.c */
	uint64 serial_until; /* transactions up to this seq do not go into that queue */
	int serial_groups;   /* grows with each such exception, and extends the next one */
	RpBackoff retry;     /* delay before the next transaction is retried after a failure */
	/* the next transaction waits until capture has read the WAL up to here */
	XLogRecPtr capture_lsn;
	/* if the origin is evicted, the deps for which transaction deps_seq waits; else NULL */
	P2pVector *deps;
	uint64 deps_seq;    /* seq of the transaction to which deps belongs */
	uint64 alone_from;  /* transactions from this seq on ... */
	uint64 alone_until; /* ... up to this one are applied one by one, not in commit groups */
	/* transactions up to this seq are applied without buffering inserts (run.h) */
	uint64 careful_until;
	/* a write of a transaction up to this seq has met a conflict (rows/transaction.h) */
	uint64 conflict_seq;
	/* transactions up to this seq look for conflicts before each write, except in runs */
	uint64 looks_first_until;
	/*
	 * Seq of the transaction during which the previous worker exited. In that transaction, triggers
	 * fire after each change.
	 */
	uint64 suspect_seq;
	/* number of transactions that are applied one by one after a commit group has failed */
	uint64 alone;
	uint64 begun_early;  /* seq of the last transaction that was begun early */
	uint64 own_until;    /* large transactions up to this seq go to no parallel worker */
	bool is_with_worker; /* a parallel worker is writing the next transaction (large.c) */
} RpApplyOrigin;

/* The apply worker's state for each origin, indexed by slot. apply.c and commit.c maintain it. */
extern RpApplyOrigin rp_apply_origins[RP_MAX_MEMBERS];

/* Return the last seq of an origin that is applied, or is queued before anything that follows. */
static inline uint64
rp_apply_last_seq(const RpApplyOrigin *origin)
{
	return Max(origin->applied_seq, origin->queued_seq);
}

/*
 * Save the current time. rp_apply_next_is_ready() uses it to decide whether a stamp is too far in
 * the future. Call before looking for the next transaction.
 */
void rp_apply_ready_begin(void);
/*
 * Return whether transaction after_seq + 1 of origin may be applied now. The first parts of a large
 * transaction are enough if it may begin early. If the result is true, *begin and *deps describe
 * the transaction, as in rp_stream_peek(). If it is false, *state says why.
 */
bool rp_apply_next_is_ready(const RpApplyOrigin *origin, uint64 after_seq, P2pBegin *begin,
							const P2pVector **deps, RpApplyState *state);
/*
 * Return whether the node has displaced rows or conflict handlers. Changes can then leave work that
 * apply must do between transactions, so no large transaction is begun early.
 */
bool rp_apply_has_follow_up(RpNode *node);
/* Make the apply worker's next sleep end no later than at_us, a time of the monotonic clock. */
void rp_apply_wake_by(int64 at_us);
/*
 * Return the earliest time that was passed to rp_apply_wake_by() since rp_apply_wake_reset(), or 0
 * if there was no call.
 */
int64 rp_apply_wake_us(void);
/* Forget the times that were passed to rp_apply_wake_by(). */
void rp_apply_wake_reset(void);
/*
 * Return whether any origin except the one in slot has a complete transaction that may be applied
 * now.
 */
bool rp_apply_others_are_ready(int slot);

#endif /* RP_APPLY_READY_H */
