/*
 * p2p_headroom.c
 *	  How fast a connection may send, so that the queue of its line leaves room for vote requests.
 *
 * TCP sends faster until the queue of the line overflows. Then vote requests are lost, too, and a
 * lost one holds up all later ones for a further round trip. With a queue of a second, these two
 * round trips take longer than a lease. So a transfer slows down before the queue is full: it aims
 * at a round trip of a sixth of the lease. The line stays busy, because its queue is not empty.
 *
 * For example, a line delivers 1 MB/s, and the aim is 500 ms. At a round trip of 625 ms, the limit
 * is 0.8 MB/s. The queue shrinks, and at 500 ms the limit is 1 MB/s.
 *
 * There is no limit until a queue has made the round trip long. If other traffic fills the queue,
 * or the route has become longer, slowing down does not help. So the limit has a floor. And if half
 * the rate has not reached the aim for some round trips, the present one counts as the least.
 *
 * Called by src/pg/link/headroom.c, in a signal handler.
 */
#include "p2p_headroom.h"

#define AIM_PARTS 6   /* of a lease */
#define BEGIN_PARTS 8 /* likewise; a measurement is one round trip old */
#define FLOOR_PARTS 4 /* of the peak */
#define LEAST_RATE 16384
#define VAIN_TRIPS 4
#define CALM_LOOKS (3000 / P2P_HEADROOM_LOOK_MS)

bool
p2p_headroom_is_calm(const P2pHeadroom *h)
{
	return h->calm_looks >= CALM_LOOKS;
}

static uint64_t
greatest(uint64_t a, uint64_t b)
{
	return a > b ? a : b;
}

/* Return the round trip above which the line has a queue. */
static uint64_t
queued_us(const P2pHeadroom *h, const P2pLine *line)
{
	return greatest(line->least_rtt_us, h->foreign_us) * 5 / 4;
}

static void
limit_adjust(P2pHeadroom *h, const P2pLine *line, uint64_t aim_us)
{
	h->peak = greatest(h->peak, line->delivered);
	h->limit = greatest(line->delivered * aim_us / line->rtt_us,
						greatest(h->peak / FLOOR_PARTS, LEAST_RATE));
	if (line->rtt_us <= aim_us || h->limit > greatest(h->peak / 2, LEAST_RATE))
		h->vain_us = 0;
	else if ((h->vain_us += P2P_HEADROOM_LOOK_MS * 1000) > VAIN_TRIPS * line->rtt_us)
		h->foreign_us = line->rtt_us;
}

void
p2p_headroom_look(P2pHeadroom *h, const P2pLine *line, uint64_t lease_us)
{
	h->calm_looks = line->has_backlog ? 0 : h->calm_looks + !p2p_headroom_is_calm(h);
	if (p2p_headroom_is_calm(h))
		h->limit = h->peak = h->vain_us = 0;
	if (line->rtt_us < h->foreign_us)
		h->foreign_us = line->rtt_us;
	if (line->has_backlog && line->rtt_us > 0 &&
		(h->limit != 0 || line->rtt_us > greatest(lease_us / BEGIN_PARTS, queued_us(h, line))))
		limit_adjust(h, line, greatest(lease_us / AIM_PARTS, queued_us(h, line)));
}
