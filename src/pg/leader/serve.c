/*
 * serve.c
 *	  Answers VOTE.
 *
 * The leader keeps one request waiting at each member. The reply leaves when gossip has flushed
 * more of the leader's log, and is the vote for it. The next request says what is chosen.
 */
#include "postgres.h"

#include "leader/serve.h"
#include "link/session.h"
#include "node/progress/acks.h"
#include "support/wait.h"
#include "wal/barrier.h"

/* The backend has a snapshot while it waits, and cannot reload its settings. */
#define MAX_WAIT_MS 1000
/* How long the first request after a start waits for capture. */
#define START_TIMEOUT_US USECS_PER_SEC

/* Describe this node, and unlock the elector. */
static void
reply_make(RpNode *node, const P2pElector *e, uint64 leased_tenure, P2pVoteMessage *vote_message)
{
	p2p_terms_tell(e, vote_message);
	vote_message->granted = leased_tenure;
	rp_vote_end(node);
}

bool
rp_vote_message_answer(RpNode *node, const P2pOrigin *from, P2pVoteMessage *vote_message)
{
	ConditionVariable *stored_cv = &node->leadership->stored_cv;
	int64 until_us = rp_monotonic_us() + Min(vote_message->wait_ms, MAX_WAIT_MS) * INT64CONST(1000);
	uint64 known_length = vote_message->known_length;
	bool has_order = vote_message->order != P2P_ORDER_NONE;
	P2pElector *e;
	uint64 leased_tenure;

	/* a successor must soon know that it has applied all */
	if (vote_message->state == P2P_ELECTION_PAUSING || vote_message->state == P2P_ELECTION_PAUSED)
		rp_acks_want(node, RP_ACK_APPLIED, RP_ACKS_HURRY_MS);
	if ((e = rp_vote_begin(node)) == NULL &&
		(!rp_captured_await(node, node->leadership->start_lsn,
							rp_monotonic_us() + START_TIMEOUT_US) ||
		 (e = rp_vote_begin(node)) == NULL))
		return false;
	leased_tenure = p2p_terms_serve(e, from, vote_message);
	reply_make(node, e, leased_tenure, vote_message);
	if (has_order)
		rp_worker_wake(node, RP_WORKER_LEADER);
	while (vote_message->length <= known_length &&
		   rp_sleep_on(stored_cv, until_us, MAX_WAIT_MS, RP_WAIT_ELECTION) &&
		   (e = rp_vote_begin(node)) != NULL)
	{
		p2p_terms_step(e);
		reply_make(node, e, leased_tenure, vote_message);
	}
	ConditionVariableCancelSleep();
	return true;
}

P2pStatus
rp_serve_vote(RpNode *node, const P2pOrigin *from, P2pBlock message, StringInfo reply)
{
	static P2pVoteMessage vote_message;

	if (!rp_vote_message_read(node, message.bytes, message.length, &vote_message))
		return P2P_CORRUPT;
	if (rp_vote_message_answer(node, from, &vote_message))
		rp_vote_message_write(reply, &vote_message);
	else
		rp_serve_error(reply, P2P_ERROR_NOT_READY, "this node does not vote now");
	return P2P_OK;
}
