/*
 * p2p_vector.h
 *	  Version vectors: origin -> highest contiguous seq, sorted by origin.
 *
 * An origin that is missing in a vector has seq 0.
 */
#ifndef P2P_VECTOR_H
#define P2P_VECTOR_H

#include "p2p_buf.h"

typedef struct P2pVectorEntry
{
	P2pOrigin origin;
	uint64_t seq;
} P2pVectorEntry;

typedef struct P2pVector
{
	uint32_t count; /* at most P2P_MAX_MEMBERS */
	P2pVectorEntry entries[P2P_MAX_MEMBERS];
} P2pVector;

void p2p_vector_clear(P2pVector *v);
uint64_t p2p_vector_get(const P2pVector *v, const P2pOrigin *origin);
/* Set a component to seq, even if it was greater; false if the vector is full. */
bool p2p_vector_set(P2pVector *v, const P2pOrigin *origin, uint64_t seq);
/* Raise a component to at least seq; false if the vector is full. */
bool p2p_vector_raise(P2pVector *v, const P2pOrigin *origin, uint64_t seq);
/* Set `into` to the maximum of both vectors in each component; false if it does not fit. */
bool p2p_vector_merge(P2pVector *into, const P2pVector *from);
/* Set `into` to the minimum of both vectors in each component. */
void p2p_vector_meet(P2pVector *into, const P2pVector *from);
/* Does a cover b: is no component of b greater than that of a? */
bool p2p_vector_covers(const P2pVector *a, const P2pVector *b);
bool p2p_vector_covers_dot(const P2pVector *v, const P2pDot *dot);
bool p2p_vector_equal(const P2pVector *a, const P2pVector *b);

/* Encoding: varint count, then for each entry id, u32 epoch, varint seq, ascending. */
#define P2P_VECTOR_MAX_SIZE (2 + P2P_MAX_MEMBERS * (P2P_ID_SIZE + 4 + 10))
void p2p_put_vector(P2pWriter *w, const P2pVector *v);
/* Refuses (bad) entries that are unsorted, duplicate or too many. */
void p2p_get_vector(P2pReader *r, P2pVector *v);

#endif /* P2P_VECTOR_H */
