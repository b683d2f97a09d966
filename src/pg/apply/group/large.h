/*
 * large.h
 *	  Lets a parallel worker apply a large transaction, so that other origins need not wait for it.
 */
#ifndef RP_APPLY_LARGE_H
#define RP_APPLY_LARGE_H

#include "postgres.h"

#include "apply/choose/ready.h"

/*
 * Give an origin's next transaction to a parallel worker, if it is large and a worker can have it.
 * begin and deps are the results of rp_apply_next_is_ready(). Returns whether a worker has it.
 * origin->is_with_worker is then set until rp_large_follow() has seen the end of the attempt.
 */
bool rp_large_offer(RpApplyOrigin *origin, const P2pBegin *begin, const P2pVector *deps);
/*
 * Let the large transactions commit that their workers have written, and take back those that have
 * failed. Sets *last_commit to the end of the last commit record. Returns whether an attempt has
 * ended. Reports no failure. Call often, outside of a transaction.
 */
bool rp_large_follow(XLogRecPtr *last_commit);
/* Return whether any parallel worker has a large transaction. */
bool rp_large_is_open(void);

#endif /* RP_APPLY_LARGE_H */
