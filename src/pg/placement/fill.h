/*
 * fill.h
 *	  Fills a replica: copies one table from a donor to this node, which is already active.
 */
#ifndef RP_PLACEMENT_FILL_H
#define RP_PLACEMENT_FILL_H

#include "postgres.h"

#include "node/shmem.h"

/*
 * Fill the local replica of a placed table by copying its rows from the member in `slot`. *shown is
 * set to the vector of the transactions that the copied rows contain. ERROR if the copy fails. The
 * local table must be empty and set aside (tables/excluded.h). Call this in a worker, under the
 * replication origin RP_COPY_ORIGIN, and without an active snapshot. The caller must then commit,
 * which makes apply resume for the table, and call rp_replica_fill_end().
 */
void rp_replica_fill(RpNode *node, int slot, Oid relation, P2pVector *shown);
/*
 * Let clients use a replica that rp_replica_fill() has filled. First waits until this node has
 * applied `shown`, the vector from that function. Call this outside a transaction.
 */
void rp_replica_fill_end(RpNode *node, Oid relation, const P2pVector *shown);

#endif /* RP_PLACEMENT_FILL_H */
