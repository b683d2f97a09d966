/*
 * commit.h
 *	  One local transaction of apply, with one or more transactions of other nodes.
 */
#ifndef RP_APPLY_COMMIT_H
#define RP_APPLY_COMMIT_H

#include "postgres.h"

#include "p2p_body.h"

#include "apply/choose/chosen.h"
#include "node/shmem.h"

/* A commit group with this many changes takes no further transaction, because it holds locks. */
#define RP_COMMIT_GROUP_CHANGES 1000

/*
 * Reset commit for the next transaction of origin, and call rp_apply_ready_begin(). Call this
 * before rp_apply_next_is_ready().
 */
void rp_commit_begin(RpCommit *commit, RpApplyOrigin *origin);
/*
 * Apply the origin's next transaction, and commit. begin and deps are the results of
 * rp_apply_next_is_ready(). Later transactions of any origin may go into the same local commit, as
 * a commit group. After an ERROR, call rp_commit_give_up() if rp_commit_is_attempt() is true, and
 * rp_commit_undo() otherwise.
 */
void rp_commit_apply(RpCommit *commit, const P2pBegin *begin, const P2pVector *deps);
/*
 * Return whether the commit failed during an optimization, which may fail although nothing is
 * wrong. The optimizations are a commit group, an early transaction (early.h), the storing of
 * buffered inserts (run.h), and the late check of new keys (versions/new_keys.h). If the result is
 * true, call rp_commit_give_up().
 */
bool rp_commit_is_attempt(const RpCommit *commit);
/*
 * Roll back a commit for which rp_commit_is_attempt() is true. Arrange that its transactions are
 * retried without the optimization that failed.
 */
void rp_commit_give_up(RpCommit *commit);
/* After txn.met_conflict: let the next transactions look for a conflict before each write. */
void rp_commit_met_conflict(const RpCommit *commit);
/*
 * Abort the local transaction with its subtransactions, and discard what apply has noted in memory
 * for it. This also resets the streams of its origins.
 */
void rp_commit_undo(RpCommit *commit);

/*
 * An error context callback. It names the transaction and the origin of the commit that has begun
 * and not ended, and the operation and table of the current change. It never shows values.
 */
void rp_commit_error_context(void *arg);

/* Like rp_commit_undo(), but leave the streams alone. */
void rp_commit_abort(void);

/* Return whether the next transaction of an origin may share a commit with other origins. */
bool rp_commit_may_mix(const RpApplyOrigin *origin);

/*
 * The steps of rp_commit_apply(), for a caller that has the changes itself:
 *
 *	  rp_commit_start()		after rp_commit_begin(), and after setting commit->grouped
 *	  rp_commit_enter()		for each transaction, before its changes
 *	  rp_commit_leave()		after them
 *	  rp_commit_finish()	after rp_apply_close_relations(); commits, and publishes the progress
 *
 * A commit group can enter a transaction a second time, for changes that it has postponed. That
 * takes another of its RP_COMMIT_GROUP_MAX subtransactions.
 */
void rp_commit_start(RpCommit *commit, const P2pBegin *first);
void rp_commit_enter(RpCommit *commit, RpApplyOrigin *origin, const P2pBegin *begin,
					 const P2pVector *deps);
void rp_commit_leave(RpCommit *commit);
void rp_commit_finish(RpCommit *commit);
/* Call this before each change, with its number in its transaction. */
void rp_commit_read_ahead(RpCommit *commit, uint64 change);
/* Call this after each change of a stream. It ends an early attempt if that must give way. */
void rp_commit_change_done(RpCommit *commit);

#endif /* RP_APPLY_COMMIT_H */
