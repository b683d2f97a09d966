/*
 * turn_log.h
 *	  Which turns have been used and ended: the table replp2p.turns.
 */
#ifndef RP_SCHEMA_TURN_TURN_LOG_H
#define RP_SCHEMA_TURN_TURN_LOG_H

#include "postgres.h"

#include "access/xact.h"

#include "p2p_turn.h"

/* Make the founder of a group its only voter. Call this when its row of local_node exists. */
void rp_turns_begin(const P2pOrigin *founder);

/* Record in the current transaction that it has a command of this turn. */
void rp_turns_add_use(const P2pTurnNumber *number);

/* Record in the current transaction that this node ends its turn. */
void rp_turns_add_end(const P2pTurnEnd *end);

/* Call this when apply has stored a row of another node. */
void rp_turns_received(void);

/* Read the turn log from the table. Needs a transaction. */
void rp_turns_read(P2pTurnLog *turn_log);

/* Delete the rows of earlier turns. The transaction must be one that capture ignores. */
void rp_turns_forget(void);

/* Transaction callback: tell gossip that the table has a new row. */
void rp_turns_xact_event(XactEvent event);

#endif /* RP_SCHEMA_TURN_TURN_LOG_H */
