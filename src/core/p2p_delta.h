/*
 * p2p_delta.h
 *	  Encodes a GOSSIP or GOSSIP_REPLY as its differences from what the session has carried before.
 */
#ifndef P2P_DELTA_H
#define P2P_DELTA_H

#include "p2p_message.h"

/* The longest message that a DELTA can describe. It is part of the protocol. */
#define P2P_DELTA_MAX_LENGTH ((size_t) 4 * 1024 * 1024)
/* So many bytes of a part are remembered. It is part of the protocol. */
#define P2P_DELTA_BASE_SIZE 16384

/* The kinds of parts into which a message is cut. ONLY APPEND. */
typedef enum P2pDeltaPart
{
	P2P_PART_BRIEF = 0,  /* the start of a message, with a digest of at most one member */
	P2P_PART_DIGEST = 1, /* the start of any other message */
	P2P_PART_STATE = 2,
	P2P_PART_REST = 3, /* all after the states */
	P2P_DELTA_PARTS
} P2pDeltaPart;

/* The last part of each kind in one direction of a session. Both ends have the same. */
typedef struct P2pDeltaBases
{
	size_t lengths[P2P_DELTA_PARTS];
	uint8_t bytes[P2P_DELTA_PARTS][P2P_DELTA_BASE_SIZE];
} P2pDeltaBases;

/* Begin a session. */
void p2p_delta_begin(P2pDeltaBases *bases);

/* Return an upper bound of the size of the DELTA for a message of this length. */
size_t p2p_delta_size(size_t length);

/*
 * Write a DELTA for a message of p2p_put_gossip(), which begins with its kind. The peer must get
 * the DELTA, or else the session must end.
 */
void p2p_put_delta(P2pWriter *w, P2pDeltaBases *bases, const uint8_t *message, size_t length);

/*
 * Read the length of the message that a DELTA describes. r is positioned after the kind byte.
 * Returns 0 if the length is invalid.
 */
size_t p2p_get_delta_length(P2pReader *r);

/* Read the rest of the DELTA, and restore the message. After a failure, the session must end. */
P2pStatus p2p_get_delta(P2pReader *r, P2pDeltaBases *bases, uint8_t *message, size_t length);

#endif /* P2P_DELTA_H */
