/*
 * clustered.h
 *	  The index by which a table was last ordered.
 */
#ifndef RP_SCHEMA_SEND_CLUSTERED_H
#define RP_SCHEMA_SEND_CLUSTERED_H

#include "postgres.h"

#include "nodes/pg_list.h"

/* Return whether the command orders a table by an index that it names: CLUSTER t USING i. */
bool rp_clustered_by(Node *statement);

/*
 * Return the OIDs of the indexes that a CLUSTER ... USING command may mark as clustered. Indexes
 * that are marked already are omitted. Call this before the command runs.
 */
List *rp_clustered_candidates(Node *statement);

/*
 * Return the command that marks an index as clustered on other nodes, palloc'd. Returns NULL if
 * CLUSTER has not marked this index.
 */
char *rp_clustered_command(Oid index);

/* Return a role that can run that command: the owner or the caller. ERROR if neither can. */
Oid rp_clustered_author(Oid index);

/* Return whether other nodes can run an ALTER of a relation as this role. */
bool rp_role_can_alter(Oid role, Oid relation);

#endif /* RP_SCHEMA_SEND_CLUSTERED_H */
