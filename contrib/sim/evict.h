/*
 * evict.h
 *	  The state of evictions, as a node knows it.
 */
#ifndef SIM_EVICT_H
#define SIM_EVICT_H

#include "p2p_evict.h"

#include "node_state.h"

P2pEvictStatus evict_status(uint8_t status);
/* Find the last seqs of the evicted nodes. Return false if they are not known yet. */
bool evict_cuts(const Node *node, uint64_t *cuts);
/* Return whether the evicted nodes no longer count for stability. */
bool evictions_are_final(const Node *node);

#endif /* SIM_EVICT_H */
