/*
 * p2p_stability.h
 *	  Which transactions are stable: every member has applied them and can no longer contradict
 *	  them.
 *
 * An ack of member Y is a vector that was read at one place of Y's WAL order. It includes Y's own
 * component. At node Z the ack is mature when Z has applied Y's transactions up to that component.
 * The stable vector is the minimum of the latest mature acks of all members.
 *
 * It does not suffice that all members have acked a delete. An older write of Y may still be on its
 * way, and if the tombstone were gone, that write would bring the row back.
 */
#ifndef P2P_STABILITY_H
#define P2P_STABILITY_H

#include "p2p_vector.h"

/*
 * The acks that this node keeps of one member: the latest mature ack, an ack that is waiting to
 * mature, and the newest ack. The waiting ack is not replaced by newer ones. Otherwise no ack would
 * mature under continuous load.
 */
typedef struct P2pAck
{
	bool has_mature;
	bool has_waiting;
	bool has_newest;
	P2pVector mature;
	P2pVector waiting;
	P2pVector newest;
} P2pAck;

void p2p_ack_init(P2pAck *ack);

/*
 * Record `vector`, an ack that was received from `member`. The ack is ignored unless it is newer
 * than the member's latest ack.
 */
void p2p_ack_hear(P2pAck *ack, const P2pOrigin *member, const P2pVector *vector);

/*
 * Promote the waiting acks of `member` that have become mature. applied_seq is the member's last
 * transaction that this node has applied. Returns whether ack->mature has changed.
 */
bool p2p_ack_promote(P2pAck *ack, const P2pOrigin *member, uint64_t applied_seq);

/*
 * Compute the stable vector, which is the minimum of the mature acks of all members. acks has one
 * entry for each member. *stable is empty if any member has no mature ack.
 */
void p2p_stable_vector(const P2pAck *const *acks, uint32_t n_members, P2pVector *stable);

#endif /* P2P_STABILITY_H */
