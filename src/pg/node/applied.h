/*
 * applied.h
 *	  Waits until this node has applied what other members have committed.
 */
#ifndef RP_NODE_APPLIED_H
#define RP_NODE_APPLIED_H

#include "node/shmem.h"

/*
 * Wait until the applied vector covers `wanted`, or until deadline_us (monotonic). Returns whether
 * it covers `wanted`. ERROR if the database leaves its group meanwhile.
 */
bool rp_applied_await(RpNode *node, const P2pVector *wanted, int64 deadline_us);
/*
 * Like rp_applied_await(), but for the captured vector. The changes are then also durable, and
 * their versions are known.
 */
bool rp_captured_vector_await(RpNode *node, const P2pVector *wanted, int64 deadline_us);
/*
 * Sleep until RpProgress.applied_cv is broadcast, but no longer than longest_ms. The caller has
 * prepared the sleep. Returns false, without sleeping, if the deadline has passed. ERROR if the
 * node is gone.
 */
bool rp_applied_sleep(RpNode *node, int64 deadline_us, int64 longest_ms);

/*
 * Return whether apply is working on an origin that it has not yet applied up to `wanted`, even if
 * apply is waiting for a lock.
 */
bool rp_apply_works_on(RpNode *node, const P2pVector *wanted);
/*
 * Return whether apply is making progress toward `wanted`. Unlike rp_apply_works_on(), this is
 * false while a lock blocks apply, and true while a large transaction of a missing origin is
 * arriving.
 */
bool rp_apply_approaches(RpNode *node, const P2pVector *wanted);

#endif /* RP_NODE_APPLIED_H */
