/*
 * fill.h
 *	  Fills a replica: copies one table from a donor to this node, which is already active.
 */
#ifndef RP_PLACEMENT_FILL_H
#define RP_PLACEMENT_FILL_H

#include "postgres.h"

#include "node/shmem.h"

/* The member from which a replica is filled, and what the copied rows contain. */
typedef struct RpReplicaFill
{
	RpNode *node;
	int donor;       /* its slot */
	P2pVector shown; /* the transactions in the copied rows; set by rp_replica_fill() */
} RpReplicaFill;

/*
 * Fill the local replica of a placed table by copying its rows from the donor. ERROR if the copy
 * fails, or the donor is lost. The local table must be empty and set aside (tables/excluded.h).
 * Call this in a worker, under the replication origin RP_COPY_ORIGIN, and without an active
 * snapshot. The caller must then commit, which makes apply resume for the table, and call
 * rp_replica_fill_end().
 */
void rp_replica_fill(RpReplicaFill *fill, Oid relation);
/*
 * Let clients use a replica that rp_replica_fill() has filled. First waits until this node has
 * applied fill->shown. ERROR if that is lost with the donor. Call this outside a transaction.
 */
void rp_replica_fill_end(const RpReplicaFill *fill, Oid relation);
/*
 * Give up the fills for which rp_replica_fill_end() has not succeeded. Their tables are shells with
 * leftover rows then, and writers no longer wait. Only the placement worker may call this, outside
 * a transaction.
 */
void rp_replica_fills_abandon(RpNode *node);

#endif /* RP_PLACEMENT_FILL_H */
