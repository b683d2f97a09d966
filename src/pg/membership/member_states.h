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

#include "p2p_spread.h"

/*
 * Verify the signed state of a member, received from any peer, and store it if it is newer than the
 * known one. *newer is set to whether it was stored. Return false if the state is malformed or
 * forged, which never happens with an honest peer.
 */
bool rp_state_hear(RpNode *node, const P2pBlock *bytes, bool *newer);
/* Store the states that the renewals in a message describe. Return whether any was newer. */
bool rp_renewals_hear(RpNode *node, const P2pGossip *gossip);
/*
 * Copy the newest signed state of the member in `slot` to `memory` (P2P_STATE_MAX_SIZE bytes), and
 * parse it into *state. Return false if no state is known.
 */
bool rp_state_read(RpNode *node, int slot, uint8 *memory, P2pNodeState *state);

/*
 * Sign a new state of this node and put it into shared memory, if the state has changed or a
 * heartbeat is due. Return whether a state was published. Only the gossip worker calls this.
 *
 * `reads` is the newest protocol version that this node can read and apply. `service` is the result
 * of rp_service_find(). If `hurry` is true, publish only if the state has news that other members
 * wait for.
 */
bool rp_state_publish(RpNode *node, const RpIdentity *me, uint8 reads, P2pService service,
					  bool hurry);

/*
 * Complete an ACKS message (node/progress/acks.h) before it is sent. Set acks->incarnation, and
 * clear acks->applied_seq if this node may not acknowledge yet.
 */
void rp_acks_finish(RpNode *node, P2pAcks *acks);
/*
 * Store the ACKS message (node/progress/acks.h) that the member in `slot` has sent. Return whether
 * it differs from the stored one.
 */
bool rp_acks_hear(RpNode *node, int slot, const P2pAcks *acks);

/*
 * Describe the states that this node passes on, for core/p2p_spread.h. *held points into shared
 * memory, so RpNode.lock is held until rp_states_release().
 */
void rp_states_hold(RpNode *node, P2pHeld *held);
/*
 * Release the lock. If a message was filled from the held states, first give it palloc'd copies of
 * them, and add the states of running clones. Otherwise gossip is NULL.
 */
void rp_states_release(RpNode *node, P2pGossip *gossip);
/* Append an encoded GOSSIP or GOSSIP_REPLY message to out. */
void rp_states_write(StringInfo out, P2pMessageKind kind, const P2pGossip *gossip);

/*
 * Recompute the offset of group time from this server's clock, as the median of the members' clock
 * offsets. Only the gossip worker calls this.
 */
void rp_group_offset_update(RpNode *node);

#endif /* RP_STATES_H */
