/*
 * commit.h
 *	  One local transaction of apply, with one or more transactions of an origin.
 */
#ifndef RP_APPLY_COMMIT_H
#define RP_APPLY_COMMIT_H

#include "postgres.h"

#include "p2p_body.h"

#include "apply/ready.h"
#include "node/shmem.h"
#include "rows/transaction.h"
#include "wal/group_note.h"

/* The local transaction that apply is working on, and will commit. */
typedef struct RpCommit
{
	RpApplyOrigin *origin;
	bool grouped;   /* its members are subtransactions, listed in note */
	bool early;     /* begun before all parts were here */
	int64 began_us; /* monotonic */
	int n;          /* transactions of the origin in it so far */
	uint64 seq;     /* seq and stamp are those of the last transaction */
	P2pStamp stamp;
	RpApplyTransaction txn; /* the last transaction; its counters cover the whole commit */
	RpGroupNote note;
} RpCommit;

/* Call once, when the worker starts. */
void rp_commit_init(RpNode *of_node);
/* Call before looking for the next transaction to apply. */
void rp_commit_begin(RpCommit *commit, RpApplyOrigin *origin);
/*
 * Apply the transaction that was peeked, perhaps in a group with its successors, and commit. After
 * an ERROR, call rp_commit_give_up() if rp_commit_is_attempt(), else rp_commit_undo().
 */
void rp_commit_apply(RpCommit *commit, const P2pBegin *begin, const P2pVector *deps);
/*
 * Return whether the failed commit was an attempt that may fail although nothing is wrong: a group,
 * an early transaction, or the storing of a run. It must be given up, and is retried in another
 * way.
 */
bool rp_commit_is_attempt(const RpCommit *commit);
void rp_commit_give_up(RpCommit *commit);
/* Abort the local transaction with its subtransactions, and discard its state in memory. */
void rp_commit_undo(RpCommit *commit);

#endif /* RP_APPLY_COMMIT_H */
