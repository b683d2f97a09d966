/*
 * own_tables.h
 *	  Copies the tables of replp2p from the sponsor, and adapts their rows to this node.
 */
#ifndef RP_JOIN_TABLES_OWN_TABLES_H
#define RP_JOIN_TABLES_OWN_TABLES_H

#include "postgres.h"

#include "transfer/donor_session.h"

/*
 * Copy the tables of replp2p with the logs of members, handlers and schema changes, displaced
 * rows and siblings.
 */
void rp_join_own_tables_copy(RpJoin *join);
/*
 * Record the conflict handlers, the members, and which of their transactions the copy contains.
 * Call this in the same transaction, when the schema is complete.
 */
void rp_join_own_tables_complete(RpJoin *join);

#endif /* RP_JOIN_TABLES_OWN_TABLES_H */
