/*
 * worker.h
 *	  Writes the list of a table with copies on some nodes.
 */
#ifndef RP_PLACEMENT_WORKER_H
#define RP_PLACEMENT_WORKER_H

#include "postgres.h"

#include "rows/placement_label.h"

/* Write the list on all nodes, as the owner of the table. */
void rp_placement_store(Oid relation, const RpPlacement *placement);

#endif /* RP_PLACEMENT_WORKER_H */
