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
 * Step for schema changes that can fail because of existing rows: check the command against the
 * rows of the shells that it affects, which only the holders have. Otherwise the command could
 * succeed here and fail on the holders. ERROR if the rows cannot be checked from this node, or if
 * they violate the change. Also ERROR if the command adds a unique index to a placed table, which
 * can have only one (placement_sql.c).
 */
void rp_shell_rows_utility(RpUtilityCall *call);
/* Step for COPY TO: if the rows of its table are on other nodes, copy a query instead. */
void rp_shell_copy_to_utility(RpUtilityCall *call);
/*
 * Step for CREATE and ALTER PUBLICATION: afterwards, raise an ERROR if any publication includes a
 * shell. The subscribers would miss the changes of other nodes.
 */
void rp_shell_publication_utility(RpUtilityCall *call);

#endif /* RP_PLACEMENT_ABSENT_H */
