/*
 * p2p_terms.h
 *	  The election of a leader, and the choice of its transactions.
 *
 * Before each call, the caller updates e->facts, and calls p2p_terms_reach(). Afterwards it stores
 * the record if e->is_dirty is set. Messages may be lost, late or doubled.
 */
#ifndef P2P_TERMS_H
#define P2P_TERMS_H

#include "p2p_election_state.h"

/* Begin after a start of the server. Of the facts, only the time is needed. */
void p2p_terms_start(P2pElector *e);
/*
 * Report a transaction of a tenure that this node stores with all its deps. `tail` has its seq and
 * its deps. The caller must report the last such transaction of e->record.config.tenure.
 */
void p2p_terms_reach(P2pElector *e, uint64_t tenure, const P2pVector *tail);
/* Act on the time and the facts. */
void p2p_terms_step(P2pElector *e);

/* Return whether this node has to send requests to all members. */
bool p2p_terms_must_send(const P2pElector *e);
/* Describe this node. The fields that only requests or only replies have are set to zero. */
void p2p_terms_tell(const P2pElector *e, P2pVoteMessage *vote_message);
/* Take a member's request. Returns the field `granted` of the reply. */
uint64_t p2p_terms_serve(P2pElector *e, const P2pOrigin *from, const P2pVoteMessage *request);
/* Take a member's reply to a request that this node has sent at sent_us. */
void p2p_terms_hear(P2pElector *e, const P2pOrigin *from, const P2pVoteMessage *reply,
					int64_t sent_us);
/* Take from another node's record only what is chosen. This needs no facts. */
void p2p_terms_learn(P2pElector *e, const P2pTermRecord *other);
/* Return when a leader has sent the last request for which a majority has voted. */
int64_t p2p_terms_confirmed_us(const P2pElector *e);

/* Take an operator's order. It lapses after a third of a lease, unless it is repeated. */
void p2p_terms_order(P2pElector *e, P2pOrder order, const P2pOrigin *ordered);
/* Ask for promises for a new term. p2p_terms_step() does so if this node can win. */
void p2p_terms_stand(P2pElector *e);
/* Stop leading, or asking for promises. The others need not wait for the lease then. */
void p2p_terms_resign(P2pElector *e);

#endif /* P2P_TERMS_H */
