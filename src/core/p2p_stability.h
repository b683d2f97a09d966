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
 * Three acks of one member: the latest mature ack, an ack that is waiting to mature, and the newest
 * ack. The waiting ack is not replaced by newer ones. Otherwise no ack would mature under
 * continuous load.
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
/* Take an ack that was received from member. Ignores it unless it is newer than the latest one. */
void p2p_ack_hear(P2pAck *ack, const P2pOrigin *member, const P2pVector *vector);
/*
 * Advance the mature ack, given the seq up to which member's transactions are applied here. Returns
 * whether it has advanced.
 */
bool p2p_ack_ripen(P2pAck *ack, const P2pOrigin *member, uint64_t applied_seq);
/* Set stable to the minimum of the mature acks; empty if a member has none. */
void p2p_stable_vector(const P2pAck *const *acks, uint32_t n_members, P2pVector *stable);

#endif /* P2P_STABILITY_H */
