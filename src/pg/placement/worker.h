/*
 * worker.h
 *	  The placement worker, and the list of the nodes that have a table.
 */
#ifndef RP_PLACEMENT_WORKER_H
#define RP_PLACEMENT_WORKER_H

#include "postgres.h"

#include "membership/node_view.h"
#include "tables/placement_label.h"

/*
 * Set a table's list of replicas on all nodes. This calls rp_placement_publish() as the owner of
 * the table.
 */
void rp_placement_store(Oid relation, const RpPlacement *placement);

/*
 * Start the placement worker if any placed table needs work on this node. Returns whether any does,
 * even if the worker is already running. The health worker calls this, because the launcher cannot
 * read the catalogs.
 */
bool rp_placement_start(RpNode *node, const RpNodeView *view);

#endif /* RP_PLACEMENT_WORKER_H */
