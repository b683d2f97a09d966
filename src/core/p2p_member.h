/*
 * p2p_member.h
 *	  The rules for joining and leaving that concern change logs: where a joiner's logs may begin,
 *	  when they cover the copied tables, when a former member's log is complete, and when a leaving
 *	  member may go.
 */
#ifndef P2P_MEMBER_H
#define P2P_MEMBER_H

#include "p2p_cursor.h"
#include "p2p_vector.h"

/*
 * How much of one origin's transactions this node has. The origin is a member or a former member.
 */
typedef struct P2pMemberLog
{
	uint64_t stored_seq;   /* last seq that is durable in this node's change log */
	uint64_t applied_seq;  /* last seq that this node has applied */
	uint64_t required_seq; /* last seq included in the tables that the join copied; 0 = no copy */
	bool left;             /* the origin has left the group */
	uint64_t left_seq;     /* seq of the origin's leave, if it has left */
} P2pMemberLog;

/*
 * Return whether a batch may be the first one in this node's empty change log of an origin. span
 * and previous_hash are from the header of the batch.
 */
bool p2p_member_may_begin(const P2pMemberLog *log, const P2pSpan *span,
						  const uint8_t previous_hash[P2P_HASH_SIZE]);

/*
 * Return whether the change log reaches the last transaction that is included in the tables copied
 * by the join. Only then are the versions of the copied rows known, and only then may this node
 * send acks.
 */
bool p2p_member_copy_is_covered(const P2pMemberLog *log);

/*
 * Return whether the change log reaches the origin's last transaction that is in the local tables,
 * whether copied or applied. Only then may apply rely on the log.
 */
bool p2p_member_tables_are_covered(const P2pMemberLog *log);

/*
 * Return whether the origin has left the group and its change log includes the leave, so that no
 * more batches are needed. seq is the last complete transaction in the log.
 */
bool p2p_member_is_complete(const P2pMemberLog *log, uint64_t seq);

/*
 * Return whether another member has applied all transactions that this node had when it asked to
 * leave. ack is the ack of that member. wished_at is this node's vector at the time of the request.
 */
bool p2p_member_has_met(const P2pVector *ack, const P2pVector *wished_at);

/*
 * Return whether another member stores this node's leave and all transactions on which the leave
 * may depend. stored is that member's stored vector. The leave is transaction leave_seq of `self`,
 * and may depend on `deps`.
 */
bool p2p_member_has_leave(const P2pVector *stored, const P2pOrigin *self, uint64_t leave_seq,
						  const P2pVector *deps);

#endif /* P2P_MEMBER_H */
