/*
 * check.h
 *	  Checks the invariants of one step.
 */
#ifndef SIM_CHECK_H
#define SIM_CHECK_H

#include "node_state.h"

/* At a local commit, record which stamps its stamp must exceed. */
void check_local_commit(Node *node, Local *local);
/* A batch of the node's own log has become durable. It must be correct, and can never change. */
void check_register(const Node *node, const Batch *batch);
/* A node stores a batch of another origin. The origin must not have lost its transactions. */
void check_batch_taken(const Node *node, const Batch *batch);
/* A node applies a transaction. Its log, which is open, must contain it. */
void check_stored(const Node *node, uint32_t origin, uint32_t applied);
/* Each transaction of an origin must be applied once and in order. */
void check_progress(const Node *node, uint32_t origin, uint32_t seq);
/*
 * A transaction was applied. Its dependencies must be applied, it must not be stable, and its keys
 * must have their greatest versions.
 */
void check_applied(Node *node, Captured *t);
/* Capture has given a transaction its stamp, which orders it among the other versions. */
void check_captured(Node *node, Local *local);
/* A reported conflict must be between two versions that have not seen each other. */
void check_conflict(const Node *node, const Captured *t, const P2pVersion *other);
/* What a node considers stable must be durably applied on all members that count there. */
void check_stable(const Node *node, const P2pVector *stable);
/* A tombstone that is forgotten must be applied by all members. */
void check_dropped(const Node *node, const P2pVersion *version);
/* Apply must not begin a transaction whose stamp is too far ahead. */
void check_held(const Node *node, P2pStamp stamp);
/* The copy of a joining node must contain exactly what its vector covers. */
void check_copy(const Node *node);
/* A batch of an evicted origin must not go beyond the end on which the members agreed. */
void check_cut(const Node *node, const Batch *batch);

#endif /* SIM_CHECK_H */
