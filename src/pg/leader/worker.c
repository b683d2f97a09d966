/*
 * worker.c
 *	  The leader worker: takes part in the election for its node.
 *
 * It runs on each node while the group has a leader, and exits when the mode is off. On a hub, it
 * stays for another lease, to tell the spokes.
 *
 *	  probe.c -> step of the election -> vote messages (links.c) -> election state (tasks.c) -> wait
 *	  for replies
 *
 * Commits on the leader put off SIGTERM until this worker releases them. So it steps down whenever
 * it exits. At a fast shutdown it also tells the others, which then need not wait for the lease.
 */
#include "postgres.h"

#include "miscadmin.h"
#include "postmaster/interrupt.h"
#include "storage/pmsignal.h"
#include "utils/memutils.h"

#include "leader/links.h"
#include "leader/probe.h"
#include "leader/sessions.h"
#include "leader/tasks.h"
#include "node/identity.h"
#include "node/status/events.h"
#include "node/workers/worker.h"
#include "server/callbacks.h"
#include "support/crashpoint.h"
#include "support/monotonic.h"
#include "support/wait.h"

#define SOON_MS 3
/* How often to look for what does not wake this worker, such as the start of capture. */
#define LOOK_US 100000
#define FAREWELL_US 500000

/* Exit callback. An ERROR may have left locks, and the disk may not work. */
static void
tenure_end(int code, Datum arg)
{
	RpNode *node = (RpNode *) DatumGetPointer(arg);
	bool has_led = p2p_election_leads(node->leadership->elector.state);

	LWLockReleaseAll();
	node->leadership->is_silent = false;
	node->leadership->follows_batches = false;
	node->leadership->probe_address.salen = 0;
	if (!PostmasterIsAlive())
		return;
	rp_leadership_resign(node);
	if (has_led)
		rp_event_report(node, (RpEvent) {RP_EVENT_STEPPED_DOWN},
						"node \"%s\" has stopped leading: its leader worker has ended",
						rp_member_name(node, RP_SELF));
	while (rp_election(node).state == P2P_ELECTION_ENDING &&
		   !rp_sessions_end(rp_election(node).tenure) && PostmasterIsAlive())
		(void) WaitLatch(NULL, WL_TIMEOUT | WL_POSTMASTER_DEATH, SOON_MS,
						 rp_wait_event(RP_WAIT_ELECTION));
}

/* Take one step, and wait until the next one is due. Returns p2p_terms_must_send(). */
static bool
round_run(RpNode *node)
{
	static P2pVoteMessage vote_message;
	int64 probe_us = rp_probe_continue(node);
	P2pElector *e = rp_vote_begin(node);
	int64 due_us = rp_monotonic_us() + LOOK_US;
	RpSending sending = {.lease_us = LOOK_US};
	int64 next_us;

	if (e != NULL)
	{
		if (ShutdownRequestPending)
			p2p_terms_resign(e);
		else
			p2p_terms_step(e);
		p2p_terms_tell(e, &vote_message);
		sending.vote_message = &vote_message;
		sending.speaks = p2p_terms_must_send(e);
		sending.keeps_links =
			sending.speaks || !p2p_member_is_spoke(e, &e->self) || p2p_spoke_must_ask(e);
		sending.lease_us = p2p_elector_lease_us(e);
		if (e->state == P2P_ELECTION_FOLLOWING && !sending.speaks && !ShutdownRequestPending)
			due_us = p2p_member_is_spoke(e, &e->self) ? Max(due_us, e->told_until_us)
													  : e->bound_until_us;
		rp_vote_end(node);
	}
	next_us = rp_vote_messages_send(node, &sending);
	if (rp_task_continue(node))
		due_us = rp_monotonic_us() + SOON_MS * INT64CONST(1000);
	rp_vote_messages_receive(node, Min(Min(due_us, probe_us), next_us));
	MemoryContextReset(CurrentMemoryContext);
	return sending.speaks;
}

void
rp_leader_main(Datum dboid)
{
	RpNode *node = rp_worker_open(dboid, RP_WORKER_LEADER);
	int64 until_us;

	rp_crypto_required();
	pqsignal(SIGTERM, SignalHandlerForShutdownRequest);
	rp_before_exit(tenure_end, PointerGetDatum(node));
	MemoryContextSwitchTo(
		AllocSetContextCreate(TopMemoryContext, "replp2p leader", ALLOCSET_DEFAULT_SIZES));
	while (!ShutdownRequestPending)
	{
		(void) rp_worker_check(node, RP_WORKER_LEADER);
		if (!rp_election_runs(node))
			rp_worker_exit_for_restart(node, RP_WORKER_LEADER);
		RP_CRASH_POINT("leader_before_round");
		(void) round_run(node);
	}
	until_us = rp_monotonic_us() + FAREWELL_US;
	SetLatch(MyLatch);
	while (round_run(node) && !rp_vote_messages_are_answered() && rp_monotonic_us() < until_us)
		;
}
