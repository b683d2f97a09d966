/*
 * links.c
 *	  The leader worker's links, on which it sends vote messages.
 *
 * All nodes keep their links, since clients may take all connections when the leader fails. The
 * exception is a spoke: no election needs its links, and a hub has many spokes.
 * core/p2p_canvass.c says when a request is due, and to which request a reply belongs.
 */
#include "postgres.h"

#include "miscadmin.h"
#include "utils/memutils.h"

#include "p2p_canvass.h"

#include "leader/links.h"
#include "link/link_set.h"
#include "node/progress/contacts.h"
#include "support/monotonic.h"

typedef struct Member
{
	RpLink *link; /* NULL = none */
	P2pOrigin origin;
	bool is_spoke;
	int number; /* in the set */
	P2pCanvass canvass;
} Member;

static Member members[RP_MAX_MEMBERS];
static int nmembers = 0;
static RpLinkSet *set = NULL;
static RpIdentity *me = NULL;
static uint64 news[6]; /* what the vote message has said since news_us */
static int64 news_us;

/* Open or close the link to one member. dsn is NULL if there is to be none. */
static void
link_follow(Member *member, const P2pOrigin *origin, const char *dsn)
{
	if (member->link != NULL && (dsn == NULL || !p2p_origin_equal(origin, &member->origin) ||
								 strcmp(dsn, member->link->target.dsn) != 0))
	{
		rp_link_free(member->link);
		rp_linkset_forget(set);
		member->link = NULL;
	}
	if (member->link != NULL || dsn == NULL)
		return;
	if (me == NULL)
	{
		me = rp_secret_alloc(sizeof(RpIdentity));
		rp_identity_read(MyDatabaseId, me);
	}
	*member =
		(Member) {rp_link_make(&(RpLinkTarget) {me, me->group, origin->id, dsn, "replp2p leader"}),
				  *origin};
}

/* Return whether it is worth connecting to a member. Many spokes are off for days. */
static bool
is_within_reach(RpNode *node, int slot)
{
	RpLinkage linkage = node->members[slot].linkage;

	return linkage == RP_LINKAGE_DIRECT ||
		   (linkage == RP_LINKAGE_TUNNEL &&
			((volatile RpContact *) &node->contacts->members[slot])->connected);
}

static void
links_follow(RpNode *node, bool are_needed)
{
	MemoryContext old = MemoryContextSwitchTo(TopMemoryContext);

	if (set == NULL)
		set = rp_linkset_make();
	nmembers = Max(nmembers, node->nmembers);
	for (int slot = RP_SELF + 1; slot < nmembers; slot++)
	{
		const RpMember *member = &node->members[slot];
		char dsn[P2P_DSN_SIZE];
		P2pOrigin origin;
		bool is_needed;
		bool is_spoke;

		LWLockAcquire(&node->lock, LW_SHARED);
		is_needed = are_needed && member->status == RP_MEMBER_ADMITTED &&
					is_within_reach(node, slot) && !rp_peer_is_blocked(member->name);
		is_spoke = member->is_spoke;
		origin = member->origin;
		strlcpy(dsn, member->dsn, sizeof(dsn));
		LWLockRelease(&node->lock);
		if (!p2p_origin_equal(&origin, &members[slot].origin))
			node->leadership->priorities[slot] = 0;
		link_follow(&members[slot], &origin, is_needed ? dsn : NULL);
		members[slot].is_spoke = is_spoke;
	}
	MemoryContextSwitchTo(old);
}

static void
news_note(const P2pVoteMessage *vote_message, int64 now_us)
{
	const P2pTermRecord *record = &vote_message->record;
	uint64 now[lengthof(news)] = {1 + record->promised, record->config.term,
								  record->chosen_term,  vote_message->ended,
								  vote_message->state,  vote_message->is_bound};

	if (memcmp(now, news, sizeof(news)) != 0)
		news_us = now_us;
	memcpy(news, now, sizeof(news));
}

/* Send a request to a member if one is due. Returns when the next one is. */
static int64
request_send(Member *member, const P2pCanvassFacts *facts, P2pVoteMessage *vote_message)
{
	if (p2p_canvass_due_us(&member->canvass, facts, vote_message) <= facts->now_us)
	{
		static P2pVoteMessage for_spoke;
		P2pVoteMessage *sent = vote_message;
		StringInfoData request;

		if (member->is_spoke)
		{
			for_spoke = *vote_message;
			sent = &for_spoke;
		}
		p2p_canvass_send(&member->canvass, facts, sent);
		initStringInfo(&request);
		rp_vote_message_write(&request, sent);
		rp_link_queue(member->link, request.data, request.len, facts->lease_us / 1000);
	}
	return p2p_canvass_due_us(&member->canvass, facts, vote_message);
}

int64
rp_vote_messages_send(RpNode *node, const RpSending *sending)
{
	P2pVoteMessage *vote_message = sending->vote_message;
	P2pCanvassFacts facts = {.now_us = rp_monotonic_us(),
							 .lease_us = sending->lease_us,
							 .speaks = sending->speaks,
							 .is_asked = rp_majority_is_asked(node)};
	int64 next_us = facts.now_us + facts.lease_us;
	bool follows_batches = false;

	links_follow(node, sending->keeps_links);
	if (vote_message == NULL)
	{
		news[0] = 0;
		return next_us;
	}
	news_note(vote_message, facts.now_us);
	facts.news_us = news_us;
	for (int slot = 0; slot < nmembers; slot++)
	{
		int64 due_us;

		if (members[slot].link == NULL || !rp_link_is_open(members[slot].link))
			continue;
		facts.rtt_us = ((volatile RpContact *) &node->contacts->members[slot])->rtt_us;
		facts.spoke = members[slot].is_spoke ? &members[slot].origin : NULL;
		follows_batches |=
			vote_message->leads && facts.spoke == NULL && facts.rtt_us >= P2P_CANVASS_DISTANT_US;
		due_us = request_send(&members[slot], &facts, vote_message);
		next_us = Min(next_us, due_us);
	}
	node->leadership->follows_batches = follows_batches;
	return next_us;
}

static void
reply_take(RpNode *node, Member *member)
{
	static P2pVoteMessage reply;
	StringInfo bytes = &member->link->reply;
	P2pElector *e =
		rp_vote_message_read(node, bytes->data, bytes->len, &reply) ? rp_vote_begin(node) : NULL;
	int64 sent_us = p2p_canvass_hear(&member->canvass, e != NULL ? &reply : NULL);

	if (e == NULL)
		return;
	p2p_terms_hear(e, &member->origin, &reply, sent_us);
	rp_vote_end(node);
	node->leadership->priorities[member - members] = 1 + reply.priority;
}

/* Take all replies that have arrived. */
static void
link_continue(RpNode *node, Member *member)
{
	RpLink *link = member->link;

	if (!node->members[RP_SELF].is_spoke || rp_link_is_open(link))
		rp_link_backoff_shorten(link);
	for (bool is_ready = rp_linkset_ready(set, member->number);
		 rp_link_step(link, is_ready) == RP_LINK_REPLIED; is_ready = false)
		reply_take(node, member);
	if (!rp_link_is_open(link))
		p2p_canvass_break(&member->canvass);
	Assert(member->canvass.nopen == link->queued);
}

void
rp_vote_messages_receive(RpNode *node, int64 until_us)
{
	int64 now_us = rp_monotonic_us();
	long timeout_ms = Max(rp_timeout_ms(until_us - now_us), 0);

	rp_linkset_begin(set);
	for (Member *member = members; member < members + nmembers; member++)
	{
		long link_ms;

		if (member->link == NULL)
			continue;
		member->number = rp_linkset_add(set, member->link);
		if ((link_ms = rp_link_timeout(member->link, now_us)) >= 0)
			timeout_ms = Min(timeout_ms, link_ms);
	}
	rp_linkset_wait(set, timeout_ms);
	for (Member *member = members; member < members + nmembers; member++)
	{
		if (member->link != NULL)
			link_continue(node, member);
	}
}

bool
rp_vote_messages_are_answered(void)
{
	for (const Member *member = members; member < members + nmembers; member++)
	{
		if (member->link != NULL && !member->is_spoke && rp_link_is_open(member->link) &&
			member->canvass.answered_us < news_us)
			return false;
	}
	return true;
}
