/*
 * vote.h
 *	  The one way to the state of the election on this node.
 */
#ifndef RP_LEADER_VOTE_H
#define RP_LEADER_VOTE_H

#include "postgres.h"

#include "lib/stringinfo.h"

#include "node/progress/leadership.h"

/*
 * Lock the elector, update its facts, and return it. Call rp_vote_end() after the functions of
 * p2p_terms.h. Returns NULL, without a lock, if this node must not vote now. It then does not lead.
 */
P2pElector *rp_vote_begin(RpNode *node);
/*
 * Store and publish what has changed, and unlock the elector. Only then may a vote message be sent.
 */
void rp_vote_end(RpNode *node);

/* Append an encoded vote message to a buffer. */
void rp_vote_message_write(StringInfo message, const P2pVoteMessage *vote_message);
/*
 * Decode a message of a peer, with its kind byte. Returns false unless it is a valid vote message.
 */
bool rp_vote_message_read(RpNode *node, const void *bytes, size_t length,
						  P2pVoteMessage *vote_message);

/* With fewer voters, the loss of one stops all writes. */
#define RP_MIN_VOTERS 3

/* An elected node gives up if its work has stood still for so many leases. */
#define RP_STALLED_LEASES 10

#endif /* RP_LEADER_VOTE_H */
