/*
 * applied.h
 *	  Waits until this node has applied what other members have committed.
 */
#ifndef RP_NODE_APPLIED_H
#define RP_NODE_APPLIED_H

#include "node/shmem.h"

/*
 * Wait until the applied vector covers this one, or deadline_us has passed (monotonic). Returns
 * whether it covers it. ERROR if the database leaves its group meanwhile.
 */
bool rp_applied_await(RpNode *node, const P2pVector *wanted, int64 deadline_us);
/* The same for the captured vector: the changes are also durable, and their versions are known. */
bool rp_captured_vector_await(RpNode *node, const P2pVector *wanted, int64 deadline_us);
/*
 * Sleep until RpProgress.applied_cv is broadcast, but no longer than longest_ms. The caller has
 * prepared the sleep. Returns false, without sleeping, if the deadline has passed. ERROR if the
 * node is gone.
 */
bool rp_applied_sleep(RpNode *node, int64 deadline_us, int64 longest_ms);

/*
 * Return whether apply is trying a transaction of an origin of which it lacks a part of this
 * vector.
 */
bool rp_apply_works_on(RpNode *node, const P2pVector *wanted);
/* The same, unless a lock holds it up; also while a large transaction of such an origin arrives. */
bool rp_apply_approaches(RpNode *node, const P2pVector *wanted);

#endif /* RP_NODE_APPLIED_H */
