/*
 * worker.h
 *	  The placement worker, and the list of the nodes that have a table.
 */
#ifndef RP_PLACEMENT_WORKER_H
#define RP_PLACEMENT_WORKER_H

#include "postgres.h"

#include "membership/node_view.h"
#include "rows/placement_label.h"

/* Write the list of a table's replicas on all nodes, as the owner of the table. */
void rp_placement_store(Oid relation, const RpPlacement *placement);

/*
 * Start the placement worker if it has something to do, and return whether there is such work. This
 * needs the catalogs, so the health worker calls it, and not the launcher.
 */
bool rp_placement_start(RpNode *node, const RpNodeView *view);

#endif /* RP_PLACEMENT_WORKER_H */
