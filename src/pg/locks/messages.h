/*
 * messages.h
 *	  Receives lock messages, and hands out those that wait to be sent.
 */
#ifndef RP_LOCKS_MESSAGES_H
#define RP_LOCKS_MESSAGES_H

#include "postgres.h"

#include "lib/stringinfo.h"

#include "node/subjects/lock_state.h"

/*
 * Take in the rest of a LOCKS from the peer in `slot`. If `reply` is not NULL, append a LOCKS with
 * the messages that wait for that peer. Returns P2P_OK unless the input is malformed.
 */
P2pStatus rp_lock_messages_receive(RpNode *node, int slot, P2pReader *r, StringInfo reply);

/* Return the slot of the peer through which a message can be sent now, or -1. Has RpNode.lock. */
typedef int (*RpLockRoute)(void *context, const RpLockPost *post);

/*
 * Remove the waiting messages that have a route, and append each to the LOCKS of its peer in
 * `requests`. That array is indexed by slot, and has NULL where there is nothing to send yet.
 */
void rp_lock_messages_take(RpNode *node, RpLockRoute route, void *context, StringInfo *requests);

#endif /* RP_LOCKS_MESSAGES_H */
