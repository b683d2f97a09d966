/*
 * invites.h
 *	  Makes the invites with which nodes join the group by this one.
 */
#ifndef RP_JOIN_INVITES_H
#define RP_JOIN_INVITES_H

#include "postgres.h"

#include "datatype/timestamp.h"
#include "lib/stringinfo.h"

#include "p2p_token.h"

#include "node/identity.h"
#include "node/shmem.h"

/*
 * Make an invite that can be used once, and write its text. Call in a transaction, which must
 * commit.
 */
void rp_invite_make(RpNode *node, TimestampTz expires_at, char text[P2P_INVITE_TEXT_SIZE]);
/*
 * Answer REJOIN of the member with this key: evict it, and accept an invite with which its database
 * can join again. incarnation: of the copy that asks. secret_hash: of the invite's secret.
 */
void rp_serve_rejoin(RpNode *node, const RpIdentity *me, const uint8 key[P2P_PUBLIC_KEY_SIZE],
					 uint64 incarnation, const uint8 secret_hash[P2P_HASH_SIZE], StringInfo reply);

#endif /* RP_JOIN_INVITES_H */
