/*
 * serve.c
 *	  Answers VOTE.
 *
 * Request and reply both describe their sender (core/p2p_vote_message.h). The "length" of a node is
 * the seq up to which it stores the leader's log. To report a length is to vote for the
 * transactions up to that seq.
 *
 * The leader keeps one request waiting at each member, so that a vote leaves as soon as possible.
 * Here berlin leads, and this node is lisbon:
 *
 *	  berlin	sends a request with known_length = 41, the last length that lisbon has reported
 *	  lisbon	renews berlin's lease, and waits, because its length is still 41
 *	  lisbon	gossip flushes berlin's transaction 42; the reply leaves with length = 42
 *	  berlin	sends the next request, which says that 42 is chosen if a majority has it now
 *
 * If no transaction arrives within the request's wait_ms, the reply leaves with the old length. A
 * distant leader sends further requests meanwhile (core/p2p_canvass.c).
 *
 * A request can also carry an "order" of an operator, such as "lisbon shall lead" (P2pOrder).
 *
 * The "elector" is this node's state of the election, in shared memory. rp_vote_begin() locks it,
 * or returns NULL if this node must not vote now (vote.c). The elector is not locked during a wait.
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

/*
 * Overwrite vote_message with the reply, and unlock the elector. leased_tenure is the tenure whose
 * lease the request has renewed, or 0.
 */
static void
reply_make(RpNode *node, const P2pElector *e, uint64 leased_tenure, P2pReplyForm form,
		   P2pVoteMessage *vote_message)
{
	p2p_terms_tell(e, vote_message);
	p2p_reply_shape(e, form, vote_message);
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
	P2pReplyForm form;
	uint64 leased_tenure;

	/*
	 * A leader pauses its commits to hand over. It steps down only when the next leader reports
	 * that it has applied all of the old leader's transactions. Clients wait meanwhile, so apply
	 * must publish its progress without the usual delay.
	 */
	if (vote_message->state == P2P_ELECTION_PAUSING || vote_message->state == P2P_ELECTION_PAUSED)
		rp_acks_want(node, RP_ACK_APPLIED, RP_ACKS_HURRY_MS);
	/*
	 * A node must never report less than it has voted for, so after a start it does not vote until
	 * capture has read the WAL up to start_lsn. The first rp_vote_begin() sets that position. Wait
	 * for capture and try again, rather than refuse the first request.
	 */
	if ((e = rp_vote_begin(node)) == NULL &&
		(!rp_captured_await(node, node->leadership->start_lsn,
							rp_monotonic_us() + START_TIMEOUT_US) ||
		 (e = rp_vote_begin(node)) == NULL))
		return false;
	leased_tenure = p2p_terms_serve(e, from, vote_message);
	form = p2p_reply_form(e, vote_message);
	reply_make(node, e, leased_tenure, form, vote_message);
	/* the leader worker sends the requests that carry out an order */
	if (has_order)
		rp_worker_wake(node, RP_WORKER_LEADER);
	/*
	 * vote_message is the reply now, so `length` is that of this node. If this node must stop
	 * voting during the wait, the last reply that was made is sent.
	 */
	while (vote_message->length <= known_length &&
		   rp_sleep_on(stored_cv, until_us, MAX_WAIT_MS, RP_WAIT_ELECTION) &&
		   (e = rp_vote_begin(node)) != NULL)
	{
		p2p_terms_step(e);
		reply_make(node, e, leased_tenure, form, vote_message);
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
