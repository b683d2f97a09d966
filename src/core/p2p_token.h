/*
 * p2p_token.h
 *	  The text forms of invites and consistency tokens, which users copy from one node to another.
 *
 * Invite: "replp2p1:" and URL-safe base64 (no padding) of {group id, sponsor's
 * node id, 32 bytes secret, text dsn, 4 bytes of BLAKE2b over the rest}.
 * Token: "t1:" and URL-safe base64 of {group id, vector, 4 bytes of BLAKE2b}.
 */
#ifndef P2P_TOKEN_H
#define P2P_TOKEN_H

#include "p2p_message.h"

/* An invite in decoded form. A node needs an invite to join a group. */
typedef struct P2pInvite
{
	P2pId group;
	P2pId sponsor; /* id of the member that issued the invite */
	uint8_t secret[P2P_SECRET_SIZE];
	char dsn[P2P_DSN_SIZE]; /* where the joining node reaches the sponsor */
} P2pInvite;

/* Sizes of buffers for the text of an invite and of a consistency token. */
#define P2P_INVITE_TEXT_SIZE 2048
#define P2P_TOKEN_TEXT_SIZE (((P2P_VECTOR_MAX_SIZE + 64) * 4) / 3 + 16)

P2pStatus p2p_invite_to_text(const P2pInvite *invite, char *text, size_t size);
P2pStatus p2p_invite_from_text(const char *text, P2pInvite *invite);
P2pStatus p2p_token_to_text(const P2pId *group, const P2pVector *vector, char *text, size_t size);
P2pStatus p2p_token_from_text(const char *text, P2pId *group, P2pVector *vector);

#endif /* P2P_TOKEN_H */
