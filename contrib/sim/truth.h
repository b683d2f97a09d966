/*
 * truth.h
 *	  What really happened in the group.
 */
#ifndef SIM_TRUTH_H
#define SIM_TRUTH_H

#include "node_state.h"

/*
 * Record that a transaction is applied on a node, or committed there and captured. Before capture
 * it has no version.
 */
void top_raise(Node *node, Local *local);
/* Compute the greatest applied version of each key again, from the WAL. */
void tops_rebuild(Node *node);
/* Find the greatest version of a key among all that a vector covers, or NULL. */
void winner_find(uint32_t table, uint32_t key, const uint32_t *vector, Local **winner);
/* Return the seq of a node's leave, or one that is never reached. */
uint32_t left_at(uint32_t origin);
/* Return whether any node has evicted this one. */
bool is_evicted(uint32_t node);
/*
 * Return whether the admission of a node may be lost, because its sponsor, or the sponsor's
 * sponsor, and so on, was evicted.
 */
bool admission_is_lost(const Node *node);
/*
 * Return the number of active members that a node knows and that are not evicted, itself included.
 */
uint32_t members_left(const Node *node);

#endif /* SIM_TRUTH_H */
