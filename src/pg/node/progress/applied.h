/*
 * applied.h
 *	  Waits until this node has applied what other members have committed.
 */
#ifndef RP_NODE_PROGRESS_APPLIED_H
#define RP_NODE_PROGRESS_APPLIED_H

#include "node/shmem.h"

/*
 * Wait until this node has applied all transactions in the vector `wanted`. Return false if
 * deadline_us (monotonic) passes first. Raise an ERROR if the database leaves its group meanwhile.
 */
bool rp_applied_await(RpNode *node, const P2pVector *wanted, int64 deadline_us);
/*
 * Wait until all transactions in the vector `wanted` are applied, and capture has read their
 * commits. They are then also durable, and their versions are known. The result and the errors are
 * those of rp_applied_await().
 */
bool rp_captured_vector_await(RpNode *node, const P2pVector *wanted, int64 deadline_us);
/*
 * Sleep until apply signals progress on RpProgress.applied_cv, but no longer than longest_ms. The
 * caller has called ConditionVariablePrepareToSleep(). Return false, without sleeping, if
 * deadline_us (monotonic) has passed. Raise an ERROR if the database has left its group.
 */
bool rp_applied_sleep(RpNode *node, int64 deadline_us, int64 longest_ms);

/* Return whether apply has judged the displaced rows after all transactions in `wanted`. */
bool rp_is_judged_after(RpNode *node, const P2pVector *wanted);
/*
 * Return whether apply is working on an origin that is not yet applied up to its seq in `wanted`.
 * Waiting for a lock counts as working.
 */
bool rp_apply_works_on(RpNode *node, const P2pVector *wanted);
/*
 * Return whether apply is making progress toward the vector `wanted`. Unlike rp_apply_works_on(),
 * this is false while a lock blocks apply. It is true while a large transaction is arriving from an
 * origin that is behind `wanted`.
 */
bool rp_apply_approaches(RpNode *node, const P2pVector *wanted);

#endif /* RP_NODE_PROGRESS_APPLIED_H */
