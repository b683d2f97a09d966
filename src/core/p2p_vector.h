/*
 * p2p_vector.h
 *	  Version vectors: origin -> highest contiguous seq, sorted by origin.
 *
 * An origin that is missing in a vector has seq 0.
 */
#ifndef P2P_VECTOR_H
#define P2P_VECTOR_H

#include "p2p_buf.h"

/* One component of a vector: an origin and its seq. */
typedef struct P2pVectorEntry
{
	P2pOrigin origin;
	uint64_t seq;
} P2pVectorEntry;

/*
 * A version vector, which has one seq for each origin. Entries are sorted by origin. An origin
 * without an entry has seq 0.
 */
typedef struct P2pVector
{
	uint32_t count; /* at most P2P_MAX_MEMBERS */
	P2pVectorEntry entries[P2P_MAX_MEMBERS];
} P2pVector;

void p2p_vector_clear(P2pVector *v);
uint64_t p2p_vector_get(const P2pVector *v, const P2pOrigin *origin);

/*
 * Set the seq of origin in v, even if the previous seq was greater. Returns false if v has no room
 * for another origin.
 */
bool p2p_vector_set(P2pVector *v, const P2pOrigin *origin, uint64_t seq);

/*
 * Raise the seq of origin in v to at least seq. Returns false if v has no room for another origin.
 */
bool p2p_vector_raise(P2pVector *v, const P2pOrigin *origin, uint64_t seq);

/*
 * Set each seq in `into` to the maximum of both vectors. Returns false if the result would have too
 * many origins.
 */
bool p2p_vector_merge(P2pVector *into, const P2pVector *from);

/* Set each seq in `into` to the minimum of both vectors. */
void p2p_vector_meet(P2pVector *into, const P2pVector *from);

/* Return whether a covers b, that is, whether each origin's seq in a is at least its seq in b. */
bool p2p_vector_covers(const P2pVector *a, const P2pVector *b);

bool p2p_vector_covers_dot(const P2pVector *v, const P2pDot *dot);
bool p2p_vector_equal(const P2pVector *a, const P2pVector *b);

/*
 * Maximum size in bytes of an encoded vector. The format is a varint count, then the entries in
 * ascending order of origin. Each entry is a node id, a u32 epoch and a varint seq.
 */
#define P2P_VECTOR_MAX_SIZE (2 + P2P_MAX_MEMBERS * (P2P_ID_SIZE + 4 + 10))
void p2p_put_vector(P2pWriter *w, const P2pVector *v);

/* Read a vector. Sets r->bad if the entries are unsorted, duplicate or too many. */
void p2p_get_vector(P2pReader *r, P2pVector *v);

#endif /* P2P_VECTOR_H */
