/*
 * packing.h
 *	  Compresses the messages of a session that carry small batches or gossip.
 */
#ifndef RP_LINK_PACKING_H
#define RP_LINK_PACKING_H

#include "postgres.h"

#include "p2p_delta.h"
#include "p2p_dictionary.h"
#include "p2p_message.h"
#include "p2p_session.h"

/* The state of one end of a session. */
typedef struct RpPacking
{
	MemoryContext memory;
	P2pDictionary *sent; /* each is NULL until its first message */
	P2pDictionary *received;
	P2pDeltaBases *gossip_sent;
	P2pDeltaBases *gossip_received;
} RpPacking;

/* Begin a new session. The dictionaries are allocated in `memory`. */
void rp_packing_begin(RpPacking *packing, MemoryContext memory);
/*
 * Return the message that is to be sealed in place of this one. It is valid until the next call,
 * and may be in CurrentMemoryContext. The peer must get it, or else the session must end.
 */
P2pBlock rp_pack(RpPacking *packing, const void *message, size_t length);
/*
 * Replace an unsealed message, which is not empty, by the original one. That is valid until the
 * next call, and may be in CurrentMemoryContext. Returns false if the message is malformed.
 */
bool rp_unpack(RpPacking *packing, P2pBlock *message);

#endif /* RP_LINK_PACKING_H */
