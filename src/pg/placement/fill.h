/*
 * fill.h
 *	  Fills a replica: copies one table from a donor to this node, which is already active.
 */
#ifndef RP_PLACEMENT_FILL_H
#define RP_PLACEMENT_FILL_H

#include "postgres.h"

#include "node/shmem.h"

/*
 * Copy a table from the member in a slot. The local table must be empty and set aside. After the
 * caller has committed, apply resumes for the table, and the caller must call
 * rp_replica_fill_end(). ERROR if the copy fails. Call in a worker, under RP_COPY_ORIGIN and
 * without a snapshot. *shown is set to the vector of the transactions that the copied rows contain.
 */
void rp_replica_fill(RpNode *node, int slot, Oid relation, P2pVector *shown);
/*
 * Wait until this node has applied `shown`, then let clients use the table. Call outside a
 * transaction.
 */
void rp_replica_fill_end(RpNode *node, Oid relation, const P2pVector *shown);

#endif /* RP_PLACEMENT_FILL_H */
