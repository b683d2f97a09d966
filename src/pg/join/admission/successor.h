/*
 * successor.h
 *	  Answers REJOIN: whether a database may take the place of the member that it was.
 */
#ifndef RP_JOIN_ADMISSION_SUCCESSOR_H
#define RP_JOIN_ADMISSION_SUCCESSOR_H

#include "postgres.h"

#include "lib/stringinfo.h"

#include "p2p_message.h"

#include "node/identity.h"
#include "node/shmem.h"

/* What a node tells the members of its group from before restore_group(). */
#define RP_RESTORED_TEXT \
	"the group was restored on this node; the other nodes must call replp2p.rejoin()"

/* Return whether restore_group() awaits the member with this key. Call in a transaction. */
bool rp_member_is_awaited(const uint8 key[P2P_PUBLIC_KEY_SIZE]);

/*
 * Return whether the member with this key was evicted in order to join again, and has no successor.
 * Its invite does not expire meanwhile, since the key could get a new one. Call in a transaction.
 */
bool rp_place_is_vacant(const uint8 key[P2P_PUBLIC_KEY_SIZE]);

/*
 * Store the invite with this hash if it is an unused one of a rejoin, and this node is the heir of
 * its sponsor. The caller holds RP_LOCK_MEMBERS. Needs an open catalog.
 */
void rp_invite_inherit(const uint8 hash[P2P_HASH_SIZE]);

/* Append the answer to a request from a peer that has proven `key`. It need not be a member. */
void rp_serve_rejoin(RpNode *node, const RpIdentity *me, const uint8 key[P2P_PUBLIC_KEY_SIZE],
					 const P2pRejoin *request, StringInfo reply);

#endif /* RP_JOIN_ADMISSION_SUCCESSOR_H */
