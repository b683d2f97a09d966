/*
 * voting.h
 *	  Asks for the turn, votes, and ends the turn. Only the gossip worker calls this.
 */
#ifndef RP_SCHEMA_TURN_VOTING_H
#define RP_SCHEMA_TURN_VOTING_H

#include "postgres.h"

#include "node/shmem.h"
#include "p2p_turn.h"

/* Keep the turn message from a new state of the member in `slot` for the next step. */
void rp_turn_voting_hear(int slot, const P2pTurnMessage *turn_message);

/*
 * Do what the rules of the turn allow now. Call this outside of a transaction, in each round of
 * the event loop. It is cheap while nothing goes on, unless is_due says that members or their
 * states may have changed. Returns whether this node has a new turn message to publish.
 */
bool rp_turn_voting_step(RpNode *node, bool is_due);

/* Return the monotonic time at which the next step is due without any news, or RP_NO_DEADLINE. */
int64 rp_turn_voting_due_us(void);

#endif /* RP_SCHEMA_TURN_VOTING_H */
