/*
 * rewind.h
 *	  Lets a former leader take back its void commits, as the same member.
 */
#ifndef RP_JOIN_REWIND_REWIND_H
#define RP_JOIN_REWIND_REWIND_H

#include "postgres.h"

#include "transfer/donor_session.h"

/* Give an active node with void commits the status "rewinding". Call outside of a transaction. */
void rp_rewind_begin(RpNode *node);

/* Begin an attempt: choose a sponsor, and take a snapshot there. ERROR if no member can serve. */
RpJoin *rp_rewind_open(RpNode *node, uint32 lock_wait_ms);
/*
 * Adapt the sponsor's RpJoinTable * to the tables that only one of the nodes replicates. ERROR if
 * the sponsor lacks rows that this node needs. In a write.
 */
List *rp_rewind_tables(List *tables, bool creates_missing);

/* Let apply pass over the transactions that the snapshot has. */
void rp_rewind_pass(const RpJoin *join);
/* Wait for that, and delete what our tables say about the former rows. In the last write. */
void rp_rewind_complete(const RpJoin *join);
/* Show the tables to clients again, after that write has committed. */
void rp_rewind_end(RpNode *node);

#endif /* RP_JOIN_REWIND_REWIND_H */
