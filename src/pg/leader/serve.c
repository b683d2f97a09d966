/*
 * serve.c
 *	  Answers BALLOT.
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
reply_make(RpNode *node, const P2pElector *e, uint64 granted, P2pBallot *ballot)
{
	p2p_terms_tell(e, ballot);
	ballot->granted = granted;
	rp_vote_end(node);
}

bool
rp_ballot_answer(RpNode *node, const P2pOrigin *from, P2pBallot *ballot)
{
	ConditionVariable *stored_cv = &node->leadership->stored_cv;
	int64 until_us = rp_monotonic_us() + Min(ballot->wait_ms, MAX_WAIT_MS) * INT64CONST(1000);
	uint64 known_length = ballot->known_length;
	bool is_ordered = ballot->order != P2P_ORDER_NONE;
	P2pElector *e;
	uint64 granted;

	/* a successor must soon know that it has applied all */
	if (ballot->duty == P2P_DUTY_PAUSING || ballot->duty == P2P_DUTY_PAUSED)
		rp_acks_want(node, RP_ACK_APPLIED, RP_ACKS_HURRY_MS);
	if ((e = rp_vote_begin(node)) == NULL &&
		(!rp_captured_await(node, node->leadership->start_lsn,
							rp_monotonic_us() + START_TIMEOUT_US) ||
		 (e = rp_vote_begin(node)) == NULL))
		return false;
	granted = p2p_terms_serve(e, from, ballot);
	reply_make(node, e, granted, ballot);
	if (is_ordered)
		rp_worker_wake(node, RP_WORKER_LEADER);
	while (ballot->length <= known_length &&
		   rp_sleep_on(stored_cv, until_us, MAX_WAIT_MS, RP_WAIT_ELECTION) &&
		   (e = rp_vote_begin(node)) != NULL)
	{
		p2p_terms_step(e);
		reply_make(node, e, granted, ballot);
	}
	ConditionVariableCancelSleep();
	return true;
}

P2pStatus
rp_serve_ballot(RpNode *node, const P2pOrigin *from, P2pBlock message, StringInfo reply)
{
	static P2pBallot ballot;

	if (!rp_ballot_read(node, message.bytes, message.length, &ballot))
		return P2P_CORRUPT;
	if (rp_ballot_answer(node, from, &ballot))
		rp_ballot_write(reply, &ballot);
	else
		rp_serve_error(reply, P2P_ERROR_NOT_READY, "this node does not vote now");
	return P2P_OK;
}
