/*
 * member_states.h
 *	  The members' signed states in shared memory, and group time.
 *
 * Called by the gossip worker and by backends that serve GOSSIP messages.
 */
#ifndef RP_STATES_H
#define RP_STATES_H

#include "postgres.h"

#include "lib/stringinfo.h"

#include "node/identity.h"
#include "node/shmem.h"

#include "p2p_message.h"

/*
 * Store the signed state of another admitted member, received from any peer, if it is valid and
 * newer than the known one. *newer: it was stored. Returns false if it is malformed or forged. An
 * honest peer passes on no such state.
 */
bool rp_state_hear(RpNode *node, const P2pBlock *bytes, bool *newer);
/*
 * Copy the newest state of a slot into memory (P2P_STATE_MAX_SIZE bytes) and parse it. Returns
 * false if there is none.
 */
bool rp_state_read(RpNode *node, int slot, uint8 *memory, P2pNodeState *state);

/*
 * Sign and publish this node's state if it has changed or a heartbeat is due. Returns whether it
 * did. Gossip only. reads: newest protocol version that this node can read and apply. service: see
 * others.h. hurry: publish only if the state contains something new that other members wait for.
 */
bool rp_state_publish(RpNode *node, const RpIdentity *me, uint8 reads, P2pService service,
					  bool hurry);

/*
 * Complete ACKS before they are sent: set the incarnation, and clear applied_seq if this node may
 * not acknowledge yet.
 */
void rp_acks_finish(RpNode *node, P2pAcks *acks);
/* Store the ACKS that a member has sent. Return whether they contain anything new. */
bool rp_acks_hear(RpNode *node, int slot, const P2pAcks *acks);

/* Set gossip->digest to the counters of all known states. */
void rp_states_digest(RpNode *node, P2pGossip *gossip);
/*
 * Set gossip->states to copies (palloc'd) of all states that are newer than in the digest of the
 * peer; own_only: consider only the state of this node.
 */
void rp_states_newer(RpNode *node, const P2pGossip *theirs, bool own_only, P2pGossip *gossip);
/* Return whether any state is newer than in the digest of the peer. */
bool rp_states_any_newer(RpNode *node, const P2pGossip *theirs, bool own_only);
/* Append an encoded GOSSIP or GOSSIP_REPLY message to out. */
void rp_states_write(StringInfo out, P2pMessageKind kind, const P2pGossip *gossip);

/* Recompute group time from the members' clock offsets. Gossip only. */
void rp_states_clock(RpNode *node);

#endif /* RP_STATES_H */
