/*
 * rules.h
 *	  What a spoke cannot do, and which node can become one.
 */
#ifndef RP_SPOKES_RULES_H
#define RP_SPOKES_RULES_H

#include "postgres.h"

#include "node/shmem.h"

/*
 * Raise an ERROR if the member in `slot` is a spoke. `what` completes "a spoke cannot", and
 * `instead` is the hint, as a sentence. The caller must not hold RpNode.lock.
 */
void rp_spoke_refuse(RpNode *node, int slot, const char *what, const char *instead);
/*
 * Return why the node `name` cannot have this dsn in the group of `node`, as a sentence in
 * static memory, or NULL if it can. Any dsn without hubs is fine. If `joins`, this node is
 * to be the sponsor. Needs an open catalog.
 */
const char *rp_hubs_judge(RpNode *node, const char *name, const char *dsn, bool joins);
/*
 * Return the name of a spoke whose only hub in the group is the member in `slot`, palloc'd, or
 * NULL. The caller must not hold RpNode.lock.
 */
const char *rp_dependent_spoke(RpNode *node, int slot);

#endif /* RP_SPOKES_RULES_H */
