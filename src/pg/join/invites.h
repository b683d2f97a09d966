/*
 * invites.h
 *	  Creates the invites with which other nodes join the group, with this node as their sponsor.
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
 * Create an invite that can be used once, and store its text form in `text`. Call this in a
 * transaction. The invite is valid only if the transaction commits.
 */
void rp_invite_make(RpNode *node, TimestampTz expires_at, char text[P2P_INVITE_TEXT_SIZE]);

/*
 * Answer REJOIN from a member that has lost its state. Evicts the member, and stores an invite with
 * which its database can join again. key is the member's public key, and incarnation identifies its
 * server. secret_hash is the hash of the invite's secret, which the member has chosen.
 */
void rp_serve_rejoin(RpNode *node, const RpIdentity *me, const uint8 key[P2P_PUBLIC_KEY_SIZE],
					 uint64 incarnation, const uint8 secret_hash[P2P_HASH_SIZE], StringInfo reply);

#endif /* RP_JOIN_INVITES_H */
