/*
 * p2p_headroom.h
 *	  How fast a connection may send, so that the queue of its line leaves room for vote requests.
 */
#ifndef P2P_HEADROOM_H
#define P2P_HEADROOM_H

#include <stdbool.h>
#include <stdint.h>

/* The interval between two calls of p2p_headroom_look(). */
#define P2P_HEADROOM_LOOK_MS 50

/* What TCP has measured. Rates are in bytes per second. */
typedef struct P2pLine
{
	uint64_t rtt_us;
	uint64_t least_rtt_us;
	uint64_t delivered; /* the recent rate */
	bool has_backlog;   /* bytes wait to be sent */
} P2pLine;

/* All zeros is the state of a new connection. */
typedef struct P2pHeadroom
{
	uint64_t limit;      /* of the rate; 0 = none */
	uint64_t peak;       /* the greatest rate delivered since there is a limit */
	uint64_t vain_us;    /* for so long, half of that rate has not reached the aim */
	uint64_t foreign_us; /* a round trip that this connection does not cause */
	uint32_t calm_looks;
} P2pHeadroom;

/* Update h->limit. */
void p2p_headroom_look(P2pHeadroom *h, const P2pLine *line, uint64_t lease_us);
/* Return whether the connection has had no backlog for some seconds. Then it has no limit. */
bool p2p_headroom_is_calm(const P2pHeadroom *h);

#endif /* P2P_HEADROOM_H */
