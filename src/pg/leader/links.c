/*
 * links.c
 *	  The leader worker's links, and when it sends a vote message on each.
 *
 * All nodes keep their links, since clients may take all connections when the leader fails. But
 * only a leader, and a node that hears none, send more than one request in a lease:
 *
 *	  news			 A new term or election state is sent at once.
 *	  commits		 A leader asks a voter again as soon as its last vote is chosen. That request
 *					 waits there for the next batch (serve.c). An earlier one would delay the news
 *					 of what is chosen, and could choose nothing sooner.
 *	  otherwise		 The interval grows with the age of the last news, up to a heartbeat.
 */
#include "postgres.h"

#include "miscadmin.h"
#include "utils/memutils.h"

#include "leader/links.h"
#include "link/link_set.h"
#include "support/monotonic.h"

#define HEARTBEATS_PER_LEASE 20
#define SHORTEST_INTERVAL_US 4000

typedef struct Member
{
	RpLink *link; /* NULL = none */
	P2pOrigin origin;
	int number;        /* in the set */
	int64 sent_us;     /* of the last request */
	int64 answered_us; /* when the request of the last reply was sent */
	uint64 voted_term; /* in the last reply; 0 = it had no vote, or was no vote message */
	uint64 length;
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

		LWLockAcquire(&node->lock, LW_SHARED);
		is_needed =
			are_needed && member->status == RP_MEMBER_ADMITTED && !rp_peer_is_blocked(member->name);
		origin = member->origin;
		strlcpy(dsn, member->dsn, sizeof(dsn));
		LWLockRelease(&node->lock);
		if (!p2p_origin_equal(&origin, &members[slot].origin))
			node->leadership->priorities[slot] = 0;
		link_follow(&members[slot], &origin, is_needed ? dsn : NULL);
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

static bool
awaits_next_vote(const Member *member, const P2pVoteMessage *vote_message)
{
	const P2pTermRecord *record = &vote_message->record;

	return vote_message->state == P2P_ELECTION_LEADING && member->voted_term == record->promised &&
		   p2p_record_is_chosen(record) &&
		   member->length <= p2p_vector_get(&record->chosen, &record->config.leader);
}

int64
rp_vote_messages_send(RpNode *node, P2pVoteMessage *vote_message, bool speaks, int64 lease_us)
{
	int64 now_us = rp_monotonic_us();
	int64 heartbeat_us = lease_us / HEARTBEATS_PER_LEASE;
	int64 interval_us;
	uint32 wait_ms = rp_majority_is_asked(node) ? 1 : (uint32) (heartbeat_us / 1000);

	links_follow(node, vote_message != NULL);
	if (vote_message == NULL)
	{
		news[0] = 0;
		return now_us + lease_us;
	}
	news_note(vote_message, now_us);
	interval_us =
		!speaks ? lease_us : Min(Max((now_us - news_us) / 4, SHORTEST_INTERVAL_US), heartbeat_us);
	for (Member *member = members; member < members + nmembers; member++)
	{
		bool waits = awaits_next_vote(member, vote_message);
		StringInfoData request;

		if (member->link == NULL || member->link->state != RP_LINK_READY ||
			(!waits && (member->sent_us >= news_us || !speaks) &&
			 now_us < member->sent_us + interval_us / 2))
			continue;
		vote_message->wait_ms = waits ? wait_ms : 0;
		vote_message->known_length = member->length;
		initStringInfo(&request);
		rp_vote_message_write(&request, vote_message);
		member->sent_us = now_us;
		rp_link_send(member->link, request.data, request.len, lease_us / 1000);
	}
	return now_us + interval_us;
}

static void
reply_take(RpNode *node, Member *member)
{
	static P2pVoteMessage reply;
	P2pElector *e;

	member->answered_us = member->sent_us;
	member->voted_term = 0;
	if (!rp_vote_message_read(node, member->link->reply.data, member->link->reply.len, &reply) ||
		(e = rp_vote_begin(node)) == NULL)
		return;
	p2p_terms_hear(e, &member->origin, &reply, member->sent_us);
	rp_vote_end(node);
	member->voted_term = reply.record.config.term;
	member->length = reply.length;
	node->leadership->priorities[member - members] = 1 + reply.priority;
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
		if (member->link == NULL)
			continue;
		rp_link_backoff_shorten(member->link);
		if (rp_link_step(member->link, rp_linkset_ready(set, member->number)) == RP_LINK_REPLIED)
			reply_take(node, member);
	}
}

bool
rp_vote_messages_are_answered(void)
{
	for (const Member *member = members; member < members + nmembers; member++)
	{
		if (member->link != NULL && rp_link_is_open(member->link) && member->answered_us < news_us)
			return false;
	}
	return true;
}
