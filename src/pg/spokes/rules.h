/*
 * rules.h
 *	  What a spoke cannot do, and which node can become one.
 */
#ifndef RP_SPOKES_RULES_H
#define RP_SPOKES_RULES_H

#include "postgres.h"

#include "node/shmem.h"

#define RP_OTHER_HUB_HINT "On the spoke, name another hub with replp2p.set_node_dsn()."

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
 * Return the spokes whose only hub in the group is the member in `slot`, as in `nodes "x", "y"`,
 * palloc'd; or NULL. The caller must not hold RpNode.lock.
 */
const char *rp_dependent_spokes(RpNode *node, int slot);
/* Return whether this node is one of these. */
bool rp_depends_on(RpNode *node, int slot);

#endif /* RP_SPOKES_RULES_H */
