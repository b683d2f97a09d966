/*
 * p2p_spread.c
 *	  Which states a node sends to which member, and when.
 *
 * Each state should reach each member once. So its author delivers it, and other members send it
 * only to a partner whose digest has just shown that it is missing:
 *
 * - In a brief exchange, a node sends its new state to a partner. The digests cover only this node.
 * - In a full exchange, the digests cover all members, and the reply has the states that the client
 *   lacks. The failure detector begins three in each interval (p2p_swim.h).
 * - If a full reply shows that the server lacks states, the client sends them at once. A moment
 *   later, the server would have some of them from their authors.
 *
 * A node needs relays if it has no link to some live member. It then asks for states three more
 * times in each interval, and one partner at a time, since two would reply with the same states. It
 * prefers partners that need no relays: each of them has all states. For example, a spoke asks its
 * two hubs in turn.
 *
 * If somebody waits, that is too slow. States are then forwarded as they arrive, but only towards
 * the member that waits, and only to partners that need relays.
 *
 * A partner cannot ask for states or deliver its own if it has no link to this node.
 * All exchanges with it are full.
 *
 * Called by the gossip worker (pg/gossip/peers.c, replies.c), by backends (pg/gossip/serve.c), and
 * by contrib/sim/swim, which counts the bytes.
 */
#include "p2p_spread.h"

#include <string.h>

/* Return the index of a member in a digest, or n. */
static uint32_t
digest_find(const P2pDigestEntry *digest, uint32_t n, const P2pOrigin *member)
{
	uint32_t i = 0;

	while (i < n && !p2p_origin_equal(&digest[i].node, member))
		i++;
	return i;
}

/* Note that the partner has a state, or soon will. */
static void
partner_note(P2pPartner *partner, const P2pDigestEntry *entry)
{
	uint32_t i = digest_find(partner->digest, partner->ndigest, &entry->node);

	if (i == P2P_MAX_MEMBERS)
		return;
	partner->digest[i] = *entry;
	partner->ndigest += i == partner->ndigest;
}

/*
 * Return whether the partner lacks this node's own state, or else that of another member. A greater
 * counter of a clone counts, because the partner would refuse the state again and again.
 */
static bool
partner_lacks(const P2pPartner *partner, const P2pHeld *held, bool own)
{
	for (uint32_t i = 0; i < held->n; i++)
	{
		const P2pDigestEntry *entry = &held->states[i].entry;
		uint32_t at;

		if (p2p_origin_equal(&entry->node, &held->self) != own)
			continue;
		at = digest_find(partner->digest, partner->ndigest, &entry->node);
		if (at == partner->ndigest || partner->digest[at].counter < entry->counter)
			return true;
	}
	return false;
}

/* Add a state or its renewal to a message, unless the digest has it. Returns whether it was added.
 */
static bool
state_add(const P2pHeldState *state, const P2pDigestEntry *digest, uint32_t n, P2pGossip *gossip)
{
	uint32_t at = digest_find(digest, n, &state->entry.node);
	uint64_t known =
		at < n && digest[at].incarnation == state->entry.incarnation ? digest[at].counter : 0;

	if (state->entry.counter <= known)
		return false;
	if (p2p_renewal_suffices(state->renewal, known))
		gossip->renewals[gossip->nrenewals++] = *state->renewal;
	else
		gossip->states[gossip->nstates++] = state->bytes;
	return true;
}

/*
 * Return whether the partner gets the states of other members as they arrive. A node that has links
 * to all members forwards them only to the member that waits. Any other node may be one of several
 * on the way there.
 */
static bool
is_forwarding(const P2pPartner *partner, const P2pUrgency *urgency)
{
	bool is_waiting = urgency->is_awaited || urgency->is_wanted;

	if (urgency->partner_waits)
		return true;
	switch (partner->relays)
	{
		case P2P_RELAYS_NONE:
			return false;
		case P2P_RELAYS_SOME:
			return urgency->has_vote || (is_waiting && urgency->needs_relays);
		case P2P_RELAYS_ALL:
			break;
	}
	return urgency->has_vote || is_waiting;
}

void
p2p_spread_schedule(P2pPartner *partner, int64_t due_us)
{
	if (partner->due_us == 0 || partner->due_us > due_us)
		partner->due_us = due_us;
}

void
p2p_spread_plan(P2pPartner *partner, const P2pHeld *held, const P2pUrgency *urgency, int64_t now_us)
{
	if (partner_lacks(partner, held, true))
		p2p_spread_schedule(partner, now_us + (urgency->is_wanted ? 0 : P2P_SPREAD_DELAY_US));
	else if (is_forwarding(partner, urgency) && partner_lacks(partner, held, false))
		p2p_spread_schedule(partner, now_us + P2P_SPREAD_DELAY_US);
}

int
p2p_spread_source(P2pPartner *const *partners, int n, int64_t interval_us, int64_t now_us,
				  int64_t *due_us)
{
	int64_t pause_us = interval_us / P2P_SWIM_PARTNERS;
	int64_t latest_us = 0;
	bool any_has_all = false;
	int oldest = -1;

	for (int i = 0; i < n; i++)
		any_has_all |= partners[i] != NULL && partners[i]->relays == P2P_RELAYS_NONE;
	for (int i = 0; i < n; i++)
	{
		const P2pPartner *partner = partners[i];

		if (partner == NULL || (any_has_all && partner->relays != P2P_RELAYS_NONE))
			continue;
		if (partner->compared_us > latest_us)
			latest_us = partner->compared_us;
		if (!partner->is_asked &&
			(oldest < 0 || partner->compared_us < partners[oldest]->compared_us))
			oldest = i;
	}
	*due_us = latest_us + pause_us;
	if (now_us < *due_us)
		return -1;
	*due_us = now_us + pause_us;
	if (oldest >= 0)
		partners[oldest]->compared_us = now_us;
	return oldest;
}

void
p2p_spread_request(P2pPartner *partner, const P2pHeld *held, const P2pUrgency *urgency,
				   int64_t now_us, P2pGossip *request)
{
	bool forwards = is_forwarding(partner, urgency);

	request->is_brief &= partner->relays != P2P_RELAYS_ALL && !forwards;
	request->ndigest = request->nstates = request->nrenewals = 0;
	for (uint32_t i = 0; i < held->n; i++)
	{
		const P2pHeldState *state = &held->states[i];
		bool is_own = p2p_origin_equal(&state->entry.node, &held->self);

		if (is_own || !request->is_brief)
			request->digest[request->ndigest++] = state->entry;
		if ((is_own || forwards || partner->lacks) &&
			state_add(state, partner->digest, partner->ndigest, request))
			partner_note(partner, &state->entry);
	}
	if (!request->is_brief)
		partner->compared_us = now_us;
	if (partner->lacks)
		partner->relayed_us = now_us;
	partner->lacks = false;
	partner->is_asked = true;
	partner->due_us = 0;
}

void
p2p_spread_answer(const P2pHeld *held, const P2pOrigin *client, const P2pGossip *request,
				  P2pGossip *reply)
{
	reply->is_brief = request->is_brief && reply->relays != P2P_RELAYS_ALL;
	reply->ndigest = reply->nstates = reply->nrenewals = 0;
	for (uint32_t i = 0; i < held->n; i++)
	{
		const P2pHeldState *state = &held->states[i];
		bool is_clients = p2p_origin_equal(&state->entry.node, client);

		if (is_clients || !reply->is_brief)
			reply->digest[reply->ndigest++] = state->entry;
		if (is_clients || !request->is_brief)
			(void) state_add(state, request->digest, request->ndigest, reply);
	}
}

void
p2p_spread_replied(P2pPartner *partner, const P2pHeld *held, const P2pUrgency *urgency,
				   int64_t now_us, const P2pGossip *reply)
{
	/* a partner refuses the states of a member that it does not know yet, so do not hurry twice */
	int64_t follow_us = partner->relayed_us + P2P_SPREAD_DELAY_US;

	if (!reply->is_brief)
	{
		partner->ndigest = reply->ndigest;
		memcpy(partner->digest, reply->digest, sizeof(P2pDigestEntry) * reply->ndigest);
	}
	else if (reply->ndigest > 0)
		partner_note(partner, &reply->digest[0]);
	else
		partner_note(partner, &(P2pDigestEntry) {.node = held->self});
	partner->relays = reply->relays;
	partner->is_asked = false;
	partner->due_us = 0;
	partner->lacks = !reply->is_brief && partner_lacks(partner, held, false);
	if (partner->lacks)
		p2p_spread_schedule(partner, follow_us > now_us ? follow_us : now_us);
	p2p_spread_plan(partner, held, urgency, now_us);
}
