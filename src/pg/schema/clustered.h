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
/* Before the command: return the indexes that it may mark as clustered, as a list of Oid. */
List *rp_clustered_candidates(Node *statement);
/* After the command: replicate the mark of each candidate that it has marked as clustered. */
void rp_clustered_publish(const List *candidates);

#endif /* RP_SCHEMA_CLUSTERED_H */
