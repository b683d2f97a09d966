/*
 * p2p_spoke_terms.c
 *	  What hubs and spokes add to vote messages, and what they leave out.
 *
 * A spoke is a member that has links only to its hubs. It never stands, and a leader does not make
 * it a voter. Otherwise all rules of p2p_terms.c apply to it. So it does no harm if a voter becomes
 * a spoke, or if nodes disagree about which members are spokes.
 *
 * Each hub sends requests to its spokes. These learn from them what is chosen, and adopt each
 * configuration. Hubs stop when the mode is off, so a spoke that is told of no leader asks, too.
 *
 * Two rules need all members: the promises for the first term, and the end of all writes before the
 * first leader begins. Here berlin stands, and lisbon is the hub of the spoke shop:
 *
 *	  berlin	asks lisbon for a promise
 *	  lisbon	gives it, and shows it to shop in its next request
 *	  shop		gives the same promise, as if berlin had asked
 *	  lisbon	adds a report of shop's reply to its next reply to berlin
 *
 * A report counts like a late reply of the spoke that gives no lease.
 *
 * A configuration has some 25 bytes for each member, and a hub sends a request after each commit.
 * So both sides leave the configuration out while they have the same one.
 *
 * Called by p2p_terms.c, p2p_canvass.c, src/pg/leader and contrib/sim/terms.
 */
#include "p2p_spoke_terms.h"

bool
p2p_member_is_spoke(const P2pElector *e, const P2pOrigin *member)
{
	return p2p_voters_have(&e->facts.spokes, member);
}

P2pReplyForm
p2p_reply_form(const P2pElector *e, const P2pVoteMessage *request)
{
	const P2pConfiguration *config = &request->record.config;

	if (p2p_member_is_spoke(e, &e->self))
		return config->term == 0 && request->record.chosen_term > 0 ? P2P_REPLY_BRIEF
																	: P2P_REPLY_PLAIN;
	return request->asks || (request->leads && config->mode == P2P_MODE_OPENING)
			   ? P2P_REPLY_WITH_SPOKES
			   : P2P_REPLY_PLAIN;
}

static void
report_add(P2pVoteMessage *reply, const P2pTermPeer *spoke)
{
	reply->reports[reply->nreports++] = (P2pSpokeReport) {
		.origin = spoke->origin,
		.promised = spoke->promised,
		.promised_to = spoke->promised_to,
		.term = spoke->term,
		.tenure = spoke->tenure,
		.length = spoke->length,
		.closed_seq = spoke->closed_seq,
		.state = spoke->state,
	};
}

void
p2p_reply_shape(const P2pElector *e, P2pReplyForm form, P2pVoteMessage *reply)
{
	if (form == P2P_REPLY_BRIEF)
	{
		P2pTermPeer me = p2p_elector_peer(e, &e->self);

		p2p_vote_message_shorten(reply);
		report_add(reply, &me);
	}
	for (uint32_t i = 0; form == P2P_REPLY_WITH_SPOKES && i < e->npeers; i++)
	{
		if (p2p_member_is_spoke(e, &e->peers[i].origin) && p2p_peer_is_fresh(e, &e->peers[i]))
			report_add(reply, &e->peers[i]);
	}
}

/* No node adopts the configuration of a new group, or gives a lease for it. */
void
p2p_vote_message_shorten(P2pVoteMessage *vote_message)
{
	vote_message->record.config = (P2pConfiguration) {0};
	vote_message->length = 0;
	vote_message->leads = false;
}

void
p2p_report_take(P2pTermPeer *spoke, const P2pSpokeReport *report)
{
	if (report->promised < spoke->promised || report->term < spoke->term)
		return;
	spoke->promised = report->promised;
	spoke->promised_to = report->promised_to;
	spoke->term = report->term;
	spoke->tenure = report->tenure;
	spoke->length = report->length;
	spoke->closed_seq = report->closed_seq;
	spoke->state = report->state;
	spoke->obstacle = P2P_OBSTACLE_SPOKE;
}

bool
p2p_hub_must_tell(const P2pElector *e)
{
	return e->facts.now_us < e->tells_until_us;
}

bool
p2p_spoke_must_ask(const P2pElector *e)
{
	return e->facts.now_us >= e->told_until_us;
}
