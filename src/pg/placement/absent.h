/*
 * absent.h
 *	  Commands for tables of which this node has no replica.
 */
#ifndef RP_PLACEMENT_ABSENT_H
#define RP_PLACEMENT_ABSENT_H

#include "postgres.h"

#include "nodes/plannodes.h"

#include "support/utility_call.h"

/*
 * Check a schema change against the rows of the shells that it affects, which only the holders
 * have. Otherwise the command could succeed here and fail on the holders. ERROR if the rows cannot
 * be checked from this node, or if they violate the change. Also ERROR if the command adds a unique
 * index to a placed table, which can have only one (placement_sql.c).
 */
void rp_rows_required(Node *statement);
/* Run a COPY ... TO. If the rows of its table are on other nodes, it copies a query instead. */
void rp_copy_to_run(RpUtilityCall *call);
/*
 * Raise an ERROR if any publication includes a shell. The subscribers would miss the changes of
 * other nodes.
 */
void rp_publications_check(void);

#endif /* RP_PLACEMENT_ABSENT_H */
