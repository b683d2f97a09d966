/*
 * fill.h
 *	  Copies one table from another node to this one, which is active.
 */
#ifndef RP_PLACEMENT_FILL_H
#define RP_PLACEMENT_FILL_H

#include "postgres.h"

#include "node/shmem.h"

/*
 * Copy a table that is set aside and empty here from the member in a slot. When the transaction of
 * the caller has committed, apply continues with the table, and rp_replica_fill_end() must be
 * called. ERROR if the copy fails. Call in a worker, under RP_COPY_ORIGIN and without a snapshot.
 * *shown: what the copy contains.
 */
void rp_replica_fill(RpNode *node, int slot, Oid relation, P2pVector *shown);
/*
 * Wait until this node has applied that, and let clients use the table. Call outside a transaction.
 */
void rp_replica_fill_end(RpNode *node, Oid relation, const P2pVector *shown);

#endif /* RP_PLACEMENT_FILL_H */
