/*
 * p2p_canvass.c
 *	  The vote requests of this node to one member: when the next is due, and which are open.
 *
 * A request does not wait for the replies to earlier ones. So a lease must last for one round trip
 * and a heartbeat, and not for two round trips. The member answers each request of a connection
 * once, and in order: the session's counters enforce that. So a reply belongs to the oldest open
 * request, and its lease counts from that one. All other rules here affect only the speed.
 *
 *	  news			 A new term or election state is sent at once.
 *	  near voter	 A leader asks again as soon as the last vote is chosen. That request waits at
 *					 the voter for the next batch. An earlier one would delay the news of what is
 *					 chosen, and could choose nothing sooner.
 *	  distant voter	 Batches would wait there for that request, up to a round trip. So a request
 *					 follows each batch, and waits only until that batch is flushed. Another one
 *					 follows when more is chosen. Under load, one request serves several batches.
 *	  spoke			 It only has to learn what is chosen, and may have a thin line. It gets one
 *					 request at a time: in a lease, at most 60 for commits, and 4 without any.
 *	  otherwise		 The interval grows with the age of the last news, up to a heartbeat. A node
 *					 that hears a leader sends one request in a lease.
 *
 * A request that waits holds up the later ones. So if others are open, it waits no longer than the
 * time since the last of them. Then no reply is late by more than a heartbeat.
 *
 * Called by src/pg/leader/links.c, and by contrib/sim/terms/lines.c.
 */
#include "p2p_canvass.h"

#include <assert.h>

#include "p2p_spoke_terms.h"

#define HEARTBEATS_PER_LEASE 20
#define SHORTEST_INTERVAL_US 4000
/* Commits cause at most so many requests to a distant voter in a round trip. */
#define REQUESTS_PER_TRIP 16
#define SPOKE_COMMITS_PER_LEASE 60
/* The reply of a spoke must stay recent, which it is for a third of a lease. */
#define SPOKE_HEARTBEATS_PER_LEASE 4
/* The other places are kept for heartbeats. */
#define MAX_HURRIED (P2P_CANVASS_MAX_OPEN / 2)

static int64_t
least(int64_t a, int64_t b)
{
	return a < b ? a : b;
}

static int64_t
greatest(int64_t a, int64_t b)
{
	return a > b ? a : b;
}

static uint64_t
chosen_of(const P2pVoteMessage *request)
{
	return p2p_vector_get(&request->record.chosen, &request->record.config.leader);
}

/* Return whether this node leads, and the member has voted in its term. */
static bool
is_voter(const P2pCanvass *c, const P2pVoteMessage *request)
{
	return request->state == P2P_ELECTION_LEADING && c->voted_term == request->record.promised &&
		   p2p_record_is_chosen(&request->record);
}

static bool
awaits_next_batch(const P2pCanvass *c, const P2pCanvassFacts *facts, const P2pVoteMessage *request)
{
	return facts->rtt_us < P2P_CANVASS_DISTANT_US && c->nopen == 0 && is_voter(c, request) &&
		   c->length <= chosen_of(request);
}

/* Return when commits need the next request to a distant voter, or INT64_MAX. */
static int64_t
distant_due_us(const P2pCanvass *c, const P2pCanvassFacts *facts, const P2pVoteMessage *request)
{
	int64_t gap_us = facts->rtt_us / REQUESTS_PER_TRIP;

	if (!is_voter(c, request) || c->nopen >= MAX_HURRIED)
		return INT64_MAX;
	if (facts->is_asked || request->length > c->told_length || chosen_of(request) > c->told_chosen)
		return c->sent_us + gap_us;
	if (c->length >= request->length)
		return INT64_MAX;
	/* the voter may flush the batch after the last request has stopped waiting */
	if (c->nopen == 0)
		return c->sent_us + gap_us;
	return c->wait_us > 0 ? c->sent_us + greatest(2 * c->wait_us, gap_us) : INT64_MAX;
}

/* Return whether the member is a spoke whose vote counts for nothing. */
static bool
only_listens(const P2pCanvassFacts *facts, const P2pVoteMessage *request)
{
	return facts->spoke != NULL && !p2p_record_has_voter(&request->record, facts->spoke);
}

static int64_t
spoke_due_us(const P2pCanvass *c, const P2pCanvassFacts *facts, const P2pVoteMessage *request)
{
	if (c->nopen > 0)
		return INT64_MAX;
	if (c->sent_us < facts->news_us)
		return facts->now_us;
	if (chosen_of(request) > c->told_chosen)
		return c->sent_us + facts->lease_us / SPOKE_COMMITS_PER_LEASE;
	return c->sent_us + least(greatest((c->sent_us - facts->news_us) / 2, SHORTEST_INTERVAL_US),
							  facts->lease_us / SPOKE_HEARTBEATS_PER_LEASE);
}

int64_t
p2p_canvass_due_us(const P2pCanvass *c, const P2pCanvassFacts *facts, const P2pVoteMessage *request)
{
	int64_t interval_us = facts->lease_us / HEARTBEATS_PER_LEASE;

	if (only_listens(facts, request))
		return spoke_due_us(c, facts, request);
	if (c->nopen == P2P_CANVASS_MAX_OPEN)
		return INT64_MAX;
	if (!facts->speaks)
		return c->nopen > 0 ? INT64_MAX : c->sent_us + facts->lease_us;
	if ((c->sent_us < facts->news_us && c->nopen < MAX_HURRIED) ||
		awaits_next_batch(c, facts, request))
		return facts->now_us;
	if (c->nopen == 0)
		interval_us = least(greatest((facts->now_us - facts->news_us) / 4, SHORTEST_INTERVAL_US),
							interval_us);
	if (facts->rtt_us >= P2P_CANVASS_DISTANT_US)
		return least(c->sent_us + interval_us, distant_due_us(c, facts, request));
	return c->sent_us + interval_us + (c->nopen > 0 ? c->wait_us : 0);
}

/* Return for how long a request may wait at a distant voter for the last batch. */
static int64_t
distant_wait_us(const P2pCanvass *c, const P2pCanvassFacts *facts)
{
	int64_t heartbeat_us = facts->lease_us / HEARTBEATS_PER_LEASE;

	if (c->nopen == 0)
		return heartbeat_us;
	/* a batch that takes longer is large, and the lease needs prompt replies on a full line */
	if (facts->now_us - c->grown_us >= heartbeat_us)
		return 0;
	return least(facts->now_us - c->sent_us, heartbeat_us);
}

void
p2p_canvass_send(P2pCanvass *c, const P2pCanvassFacts *facts, P2pVoteMessage *request)
{
	bool is_for_listener = only_listens(facts, request);

	assert(c->nopen < P2P_CANVASS_MAX_OPEN);
	if (is_for_listener)
		c->voted_term = 0; /* so the request does not wait for a batch */
	if (request->length != c->told_length)
		c->grown_us = facts->now_us;
	c->wait_us = 0;
	request->known_length = c->length;
	if (awaits_next_batch(c, facts, request))
		c->wait_us = facts->is_asked ? 1000 : facts->lease_us / HEARTBEATS_PER_LEASE;
	else if (facts->rtt_us >= P2P_CANVASS_DISTANT_US && is_voter(c, request) &&
			 c->length < request->length)
	{
		c->wait_us = distant_wait_us(c, facts);
		request->known_length = request->length - 1;
	}
	request->wait_ms = (uint32_t) (c->wait_us / 1000);
	c->told_length = request->length;
	c->told_chosen = chosen_of(request);
	c->sent_us = facts->now_us;
	c->open_us[(c->oldest + c->nopen++) % P2P_CANVASS_MAX_OPEN] = facts->now_us;
	if (is_for_listener && c->known_term == request->record.config.term)
		p2p_vote_message_shorten(request);
}

int64_t
p2p_canvass_hear(P2pCanvass *c, const P2pVoteMessage *reply)
{
	assert(c->nopen > 0);
	c->answered_us = c->open_us[c->oldest];
	c->oldest = (c->oldest + 1) % P2P_CANVASS_MAX_OPEN;
	c->nopen--;
	c->voted_term = reply != NULL ? reply->record.config.term : 0;
	c->known_term = reply != NULL && reply->nreports > 0 ? reply->reports[0].term : c->voted_term;
	if (reply != NULL)
		c->length = reply->length;
	return c->answered_us;
}

void
p2p_canvass_break(P2pCanvass *c)
{
	c->nopen = 0;
}
