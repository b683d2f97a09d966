/*
 * ballots.h
 *	  Asks for the turn, votes, and ends the turn. Only the gossip worker calls this.
 */
#ifndef RP_SCHEMA_TURN_BALLOTS_H
#define RP_SCHEMA_TURN_BALLOTS_H

#include "postgres.h"

#include "node/shmem.h"
#include "p2p_turn.h"

/* Keep the ballot from a new state of the member in `slot` for the next step. */
void rp_ballots_hear(int slot, const P2pTurnBallot *ballot);

/*
 * Do what the rules of the turn allow now. Call this outside of a transaction, in each round of
 * the event loop. It is cheap while nothing goes on, unless is_due says that members or their
 * states may have changed. Returns whether this node has a new ballot to publish.
 */
bool rp_ballots_step(RpNode *node, bool is_due);

/* Return the monotonic time at which the next step is due without any news, or RP_NO_DEADLINE. */
int64 rp_ballots_due_us(void);

#endif /* RP_SCHEMA_TURN_BALLOTS_H */
