/*
 * poll.c
 *	  Asks the members for their vote messages, on behalf of an SQL function or a join.
 *
 * The request is the vote message of a new group, which changes nothing at its receiver.
 *
 * A node can join while the mode is switched on. If its sponsor admits it before refusing writes,
 * the first leader applies the admission, and waits for the new node, too. Otherwise the sponsor
 * has the new configuration by then.
 */
#include "postgres.h"

#include "miscadmin.h"

#include "leader/poll.h"
#include "leader/serve.h"
#include "node/workers/worker.h"
#include "support/small_file.h"
#include "support/versioned_file.h"

/* A file with the term of the sponsor's configuration, in the byte order of this machine. */
#define AWAITED_FILE "terms.awaited"
#define LOOK_MS 100

static int64
timeout_ms(void)
{
	return rp_connect_timeout_s * INT64CONST(1000);
}

static void
request_send(RpPeerSession *session, const P2pVoteMessage *vote_message)
{
	StringInfoData request;

	if (session == NULL || !rp_peer_session_is_open(session))
		return;
	initStringInfo(&request);
	rp_vote_message_write(&request, vote_message);
	rp_peer_session_ask(session, request.data, request.len, timeout_ms());
	pfree(request.data);
}

static bool
reply_receive(RpNode *node, RpPeerSession *session, P2pVoteMessage *vote_message)
{
	StringInfoData reply;
	char *error;
	bool has_answered;

	if (session == NULL)
		return false;
	initStringInfo(&reply);
	has_answered = rp_peer_session_reply(session, timeout_ms(), &reply, &error) &&
				   rp_vote_message_read(node, reply.data, reply.len, vote_message);
	pfree(reply.data);
	return has_answered;
}

List *
rp_poll_open(RpNode *node)
{
	RpOutcome *outcome = rp_outcome(node);
	RpIdentity *me = rp_secret_alloc(sizeof(RpIdentity));
	List *poll = NIL;
	List *calls = NIL;

	rp_crypto_required();
	rp_identity_read(MyDatabaseId, me);
	for (int slot = 0; slot < node->nmembers; slot++)
	{
		const RpMember *member = &node->members[slot];
		RpPolled *polled;

		if (slot != RP_SELF &&
			(member->status != RP_MEMBER_ADMITTED || member->linkage == RP_LINKAGE_NONE ||
			 !rp_member_may_count(member, outcome)))
			continue;
		polled = palloc0_object(RpPolled);
		polled->slot = slot;
		LWLockAcquire(&node->lock, LW_SHARED);
		polled->origin = node->members[slot].origin;
		strlcpy(polled->name, node->members[slot].name, NAMEDATALEN);
		rp_peer_call_set(node, slot, &polled->call);
		LWLockRelease(&node->lock);
		if (slot != RP_SELF && !rp_peer_is_blocked(polled->name))
			calls = lappend(calls, &polled->call);
		poll = lappend(poll, polled);
	}
	rp_peers_open(calls, me, "replp2p");
	list_free(calls);
	pfree(outcome);
	return poll;
}

void
rp_poll_round(RpNode *node, const List *poll, P2pOrder order, const P2pOrigin *ordered)
{
	const ListCell *cell;

	foreach(cell, poll)
	{
		RpPolled *polled = lfirst(cell);

		memset(&polled->vote_message, 0, sizeof(P2pVoteMessage));
		polled->vote_message.order = order;
		if (ordered != NULL)
			polled->vote_message.ordered = *ordered;
		request_send(polled->call.session, &polled->vote_message);
	}
	/* all members get the request at once, because an order lapses after a third of a lease */
	foreach(cell, poll)
	{
		RpPolled *polled = lfirst(cell);

		polled->has_answered =
			polled->slot == RP_SELF
				? rp_vote_message_answer(node, &polled->origin, &polled->vote_message)
				: reply_receive(node, polled->call.session, &polled->vote_message);
	}
}

void
rp_poll_close(List *poll)
{
	ListCell *cell;

	foreach(cell, poll)
	{
		if (((RpPolled *) lfirst(cell))->call.session != NULL)
			rp_peer_close(((RpPolled *) lfirst(cell))->call.session);
	}
	list_free_deep(poll);
}

uint64
rp_configuration_learn(RpNode *node, RpPeerSession *sponsor)
{
	P2pVoteMessage *vote_message = palloc0_object(P2pVoteMessage);

	request_send(sponsor, vote_message);
	if (!reply_receive(node, sponsor, vote_message))
		ereport(ERROR, errcode(ERRCODE_CONNECTION_EXCEPTION),
				errmsg("the sponsor does not say whether the group has a leader"),
				errhint("The join is retried automatically. See replp2p.health() there."));
	(void) rp_election(node);
	LWLockAcquire(&node->leadership->vote_lock, LW_EXCLUSIVE);
	p2p_terms_learn(&node->leadership->elector, &vote_message->record);
	rp_vote_end(node);
	return Max(vote_message->record.config.term, vote_message->record.chosen_term);
}

void
rp_configuration_note(RpNode *node, RpPeerSession *sponsor)
{
	uint64 term = rp_configuration_learn(node, sponsor);

	if (term != 0)
		rp_entries_write(node->dboid, AWAITED_FILE, &term, sizeof(term));
}

/*
 * Learn from the vote messages of all members. Returns the term of this node's configuration, or 0.
 */
static uint64
configuration_fetch(RpNode *node)
{
	List *poll = rp_poll_open(node);
	int64 asked_us = rp_monotonic_us();
	uint64 term = 0;
	ListCell *cell;

	rp_poll_round(node, poll, P2P_ORDER_NONE, NULL);
	for_each_from(cell, poll, 1)
	{
		const RpPolled *polled = lfirst(cell);
		P2pElector *e = polled->has_answered ? rp_vote_begin(node) : NULL;

		if (e == NULL)
			continue;
		p2p_terms_hear(e, &polled->origin, &polled->vote_message, asked_us);
		term = e->record.config.term;
		rp_vote_end(node);
	}
	rp_poll_close(poll);
	return term;
}

void
rp_configuration_await(RpNode *node)
{
	uint64 term;
	int n = rp_entries_read(node->dboid, AWAITED_FILE, &term, sizeof(term), 1);

	if (n == RP_ENTRIES_MISSING)
		return;
	if (n != 1)
		ereport(ERROR, errcode(ERRCODE_DATA_CORRUPTED),
				errmsg("file \"%s\" is damaged", rp_file_path(node->dboid, AWAITED_FILE)),
				errhint(
					"Give up the join with replp2p.leave_group(force => true), and join again."));
	while (configuration_fetch(node) < term)
		rp_worker_wait(node, RP_WORKER_JOIN, LOOK_MS);
	rp_file_remove(node->dboid, AWAITED_FILE);
}
