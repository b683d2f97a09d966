/*
 * operator.h
 *	  What users do about lost nodes.
 */
#ifndef SIM_OPERATOR_H
#define SIM_OPERATOR_H

#include "node_state.h"

/* evict_node(), called on `node`. */
void operator_evict(Node *node, uint32_t victim);
/*
 * Do what users would do at the end of a run:
 *   - Wipe a node that joins and whose sponsor was evicted.
 *   - Wipe an active node that no member knows, because its admission was lost with its evicted
 *     sponsor. (A sponsor that leaves loses no admission.)
 *   - Wipe an evicted node that reaches no member.
 *   - End a leave that all members have applied.
 *   - Evict the nodes that were wiped.
 */
void operator_repair(bool only_evicts);

#endif /* SIM_OPERATOR_H */
