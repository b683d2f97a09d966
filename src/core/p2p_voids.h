/*
 * p2p_voids.h
 *	  The void transactions in the logs of members that have led again since.
 */
#ifndef P2P_VOIDS_H
#define P2P_VOIDS_H

#include "p2p_buf.h"

#ifndef P2P_MAX_VOIDS
#define P2P_MAX_VOIDS 64
#endif

/* Tenures whose transactions after `cut` are void, the oldest entry first. All zeros is empty. */
typedef struct P2pVoids
{
	uint64_t forgotten; /* the greatest tenure whose entry was dropped */
	uint32_t count;
	struct
	{
		uint64_t tenure;
		uint64_t cut;
	} entries[P2P_MAX_VOIDS];
} P2pVoids;

/* The greatest size of the encoded form, in bytes. */
#define P2P_VOIDS_MAX_SIZE (20 * (P2P_MAX_VOIDS + 1))

/* Return whether the list says that a transaction of a tenure is void. */
bool p2p_voids_have(const P2pVoids *voids, uint64_t tenure, uint64_t seq);
/* Add a tenure. There must be room. */
void p2p_voids_add(P2pVoids *voids, uint64_t tenure, uint64_t cut);
/*
 * Drop the oldest entries until half of the room is free. All members must have passed them. The
 * newest entry must stay: the cuts of its configuration can end before a reserve (p2p_reserve.c).
 */
void p2p_voids_forget(P2pVoids *voids);

/* Encode a list: all its numbers, as varints. */
void p2p_put_voids(P2pWriter *w, const P2pVoids *voids);
/* Decode a list. The reader is bad afterwards if the bytes are invalid. */
void p2p_get_voids(P2pReader *r, P2pVoids *voids);

#endif /* P2P_VOIDS_H */
