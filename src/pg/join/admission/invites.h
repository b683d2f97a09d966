/*
 * invites.h
 *	  Creates the invites with which other nodes join the group, with this node as their sponsor.
 */
#ifndef RP_JOIN_ADMISSION_INVITES_H
#define RP_JOIN_ADMISSION_INVITES_H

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
 * Store the hash of an invite's secret, and delete old invites. asked_by is the public key of a
 * member that joins again, or NULL. Call this in a transaction.
 */
void rp_invite_insert(const uint8 hash[P2P_HASH_SIZE], TimestampTz expires_at,
					  const uint8 *asked_by);

#endif /* RP_JOIN_ADMISSION_INVITES_H */
