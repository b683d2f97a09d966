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

/* The log of one member or former member, as another node has it. */
typedef struct P2pMemberLog
{
	uint64_t stored_seq; /* durable here */
	uint64_t applied_seq;
	uint64_t required_seq; /* the initial copy covers the origin up to this; 0 = no copy */
	bool left;
	uint64_t left_seq; /* if it left: seq of its leave */
} P2pMemberLog;

/* May an empty log begin with a batch that has this span and previous hash? */
bool p2p_member_may_begin(const P2pMemberLog *log, const P2pSpan *span,
						  const uint8_t previous_hash[P2P_HASH_SIZE]);
/*
 * Does the log contain everything that the initial copy covers? Only then are the versions of
 * copied rows known, and only then may this node send acks.
 */
bool p2p_member_copy_is_covered(const P2pMemberLog *log);
/* Does the log contain everything that is in the tables? Only then may apply rely on it. */
bool p2p_member_tables_are_covered(const P2pMemberLog *log);
/* Is the log of a former member complete? seq: the last complete transaction in the log. */
bool p2p_member_is_complete(const P2pMemberLog *log, uint64_t seq);
/* Has a member with this ack applied everything that this node had when it asked to leave? */
bool p2p_member_has_met(const P2pVector *ack, const P2pVector *wished_at);
/* Does a member with this stored vector have our leave, and everything that it may depend on? */
bool p2p_member_has_leave(const P2pVector *stored, const P2pOrigin *self, uint64_t leave_seq,
						  const P2pVector *deps);

#endif /* P2P_MEMBER_H */
