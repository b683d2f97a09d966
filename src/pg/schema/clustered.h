/*
 * clustered.h
 *	  The index by which a table was last ordered.
 */
#ifndef RP_SCHEMA_CLUSTERED_H
#define RP_SCHEMA_CLUSTERED_H

#include "postgres.h"

#include "nodes/pg_list.h"

/* Return whether the command orders a table by an index that it names: CLUSTER t USING i. */
bool rp_clustered_by(Node *statement);

/*
 * Return the OIDs of the indexes that a CLUSTER ... USING command may mark as clustered. Indexes
 * that are marked already are omitted. Call this before the command runs, and pass the result to
 * rp_clustered_publish().
 */
List *rp_clustered_candidates(Node *statement);

/*
 * Tell the other nodes which indexes a CLUSTER command has marked as clustered, by running ALTER
 * TABLE ... CLUSTER ON for each. Call this after the command, with the result of
 * rp_clustered_candidates().
 */
void rp_clustered_publish(const List *candidates);

#endif /* RP_SCHEMA_CLUSTERED_H */
