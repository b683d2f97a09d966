/*
 * gossip.c
 *	  The gossip worker. It exchanges signed states with all other members (what each one stores and
 *	  has applied), and pulls the batches that this node lacks into its change logs.
 *
 * It is one process with one event loop, and only the loop itself waits for peers:
 *
 *	  reload membership -> states: own, heard -> stability, trimming, leaving
 *	      -> send due requests (peers.c) -> store received batches (pull_store.c) -> wait, read
 *
 * This worker also reloads the catalog into shared memory for all workers. What it does depends on
 * the node's status, which it changes itself where no other worker does:
 *
 *	  creating    becomes active when capture has its slot
 *	  joining     the worker idles; the join worker does its work
 *	  catchup, active, rewinding, leaving    the worker exchanges messages
 *	  leaving     becomes gone when the leave has been announced and all members have our changes,
 *	              or immediately if forced (membership/leave.c)
 *	  evicted     the worker idles; gossip or apply sets this status when it learns of the eviction
 *
 * Memory: the context `life` contains what lives as long as the process exchanges messages. Each
 * step has a context that is reset before the next one. An ERROR terminates the worker, and the
 * launcher restarts it. Shared memory and logs are ready for a restart at any time.
 */
#include "postgres.h"

#include "access/xact.h"
#include "access/xlogrecovery.h"
#include "miscadmin.h"
#include "pgstat.h"
#include "storage/ipc.h"
#include "storage/pmsignal.h"
#include "utils/memutils.h"
#include "utils/snapmgr.h"

#include "gossip/addresses.h"
#include "gossip/own_address.h"
#include "gossip/peers.h"
#include "gossip/pull.h"
#include "gossip/pull_refill.h"
#include "gossip/restored_watch.h"
#include "link/password_file.h"
#include "locks/upkeep.h"
#include "membership/clones.h"
#include "membership/detector.h"
#include "membership/evict.h"
#include "membership/leave.h"
#include "membership/majority.h"
#include "membership/member_events.h"
#include "membership/member_states.h"
#include "membership/members.h"
#include "membership/membership.h"
#include "membership/others.h"
#include "membership/stability.h"
#include "membership/start_check.h"
#include "node/identity.h"
#include "node/lifecycle/shutdown.h"
#include "node/local_node.h"
#include "node/progress/acks.h"
#include "node/progress/contacts.h"
#include "node/progress/pollers.h"
#include "node/progress/progress.h"
#include "node/progress/released.h"
#include "node/progress/sync_state.h"
#include "node/status/events.h"
#include "node/status/faults.h"
#include "node/status/protocol.h"
#include "node/workers/worker.h"
#include "query/catalog.h"
#include "schema/closure/deadlock.h"
#include "schema/closure/requests.h"
#include "schema/turn/voting.h"
#include "sequences/alone.h"
#include "sequences/numbers.h"
#include "server/callbacks.h"
#include "support/crashpoint.h"
#include "support/monotonic.h"
#include "support/settings.h"
#include "transfer/former.h"
#include "transfer/landmarks.h"
#include "transfer/serve.h"

/* How often to check the node's status while no messages are exchanged. */
#define IDLE_MS 1000
#define CREATING_MS 100

typedef struct Gossip
{
	RpNode *node;
	MemoryContext step;
	uint64 read_generation; /* of the catalog that this process has read */
	bool loaded;            /* the catalog has been read at least once */
	uint64 generation;      /* of the membership that peers and pull follow */
	bool freeze_due;        /* a freeze of a node that is gone may be missing */
	bool numbers_due;       /* sequence numbers may have to change their owner */
	bool force_leave;
	bool has_left;   /* the leave is announced: no longer a member */
	bool is_updated; /* the SQL objects have the library's release */
	P2pId sponsor;   /* zeros if this node created the group */

	/* Created when the node first exchanges messages. */
	MemoryContext life; /* NULL = not created */
	RpIdentity *me;
	RpPull *pull;
	RpPeers *peers;
	RpStability *stability;
	RpLeave *leave;
	uint64 seen[RP_MAX_MEMBERS]; /* by slot: counter of the last state taken over */
	int64 tick_due_us;
} Gossip;

static void gossip_save_events(int code, Datum arg);
static void gossip_run_step(Gossip *gossip);
static void gossip_reload_catalog(Gossip *gossip);
static void gossip_read_node(Gossip *gossip);
static void gossip_remove_node(Gossip *gossip);
static void gossip_become_active(Gossip *gossip);
static void gossip_exchange_messages(Gossip *gossip);
static void gossip_prepare(Gossip *gossip);
static void gossip_wipe_identity(int code, Datum arg);
static void gossip_follow_membership(Gossip *gossip);
static void gossip_publish_freezes(Gossip *gossip);
static bool gossip_absorb_states(Gossip *gossip, bool *any_differs);
static bool gossip_publish_state(Gossip *gossip, bool hurry);
static void gossip_run_interval(Gossip *gossip);
static void gossip_continue_leave(Gossip *gossip);

/* Main function of the worker. */
void
rp_gossip_main(Datum dboid)
{
	RpNode *node = rp_worker_open(dboid, RP_WORKER_GOSSIP);
	Gossip *gossip = MemoryContextAllocZero(TopMemoryContext, sizeof(Gossip));

	rp_crypto_required();
	rp_shutdown_defer();
	rp_password_file_protect();
	(void) rp_election(node); /* lets the launcher know whether an election runs */
	rp_before_exit(gossip_save_events, PointerGetDatum(node));
	gossip->node = node;
	gossip->step =
		AllocSetContextCreate(TopMemoryContext, "replp2p gossip step", ALLOCSET_DEFAULT_SIZES);
	for (;;)
	{
		if (rp_worker_check(node, RP_WORKER_GOSSIP))
			gossip->tick_due_us = 0; /* apply changed settings now */
		MemoryContextReset(gossip->step);
		MemoryContextSwitchTo(gossip->step);
		gossip_run_step(gossip);
	}
}

/* Exit callback. At any other exit the node may be gone, or the next worker saves the events. */
static void
gossip_save_events(int code, Datum arg)
{
	if (!rp_shutdown_has_begun() || !PostmasterIsAlive() ||
		rp_node_status((RpNode *) DatumGetPointer(arg)) == RP_NODE_GONE)
		return;
	AbortOutOfAnyTransaction();
	rp_events_save((RpNode *) DatumGetPointer(arg));
}

/* Do one step: what it is depends on the node's status. */
static void
gossip_run_step(Gossip *gossip)
{
	gossip_reload_catalog(gossip);
	switch (rp_node_status(gossip->node))
	{
		case RP_NODE_NONE:
		case RP_NODE_GONE:
			proc_exit(0);
			break;
		case RP_NODE_CREATING:
			gossip_become_active(gossip);
			break;
		case RP_NODE_JOINING:
		case RP_NODE_EVICTED:
			if (gossip->life != NULL)
				proc_exit(0); /* closes links and logs, wipes the key; the next worker idles */
			rp_events_save(gossip->node);
			rp_worker_wait(gossip->node, RP_WORKER_GOSSIP, IDLE_MS);
			break;
		case RP_NODE_LEAVING:
			if (gossip->force_leave)
				gossip_remove_node(gossip); /* before anything that may be broken here */
			gossip_exchange_messages(gossip);
			break;
		case RP_NODE_CATCHUP:
		case RP_NODE_REWINDING:
		case RP_NODE_ACTIVE:
			gossip_exchange_messages(gossip);
			break;
	}
}

/* Read the catalog if it has changed, or if this process has not read it yet. */
static void
gossip_reload_catalog(Gossip *gossip)
{
	uint64 wanted = pg_atomic_read_u64(&gossip->node->wanted_generation);
	bool there;

	/* Apply may have loaded this generation already, but not what only this worker reads. */
	if (gossip->loaded && wanted <= gossip->read_generation)
		return;
	StartTransactionCommand();
	PushActiveSnapshot(GetTransactionSnapshot());
	there = rp_members_load(gossip->node);
	if (there)
		gossip_read_node(gossip);
	else
		/* rp_members_load still holds its lock, so no other node can be created here meanwhile. */
		rp_node_sweep_after_commit(gossip->node->dboid);
	PopActiveSnapshot();
	CommitTransactionCommand();
	MemoryContextSwitchTo(gossip->step);
	gossip->read_generation = wanted;
	gossip->loaded = true;
	if (!there)
		proc_exit(0);
}

/*
 * Read the members of Gossip that come from the catalog and that no other worker needs:
 * force_leave, has_left, sponsor and is_updated. Must be called in a transaction.
 */
static void
gossip_read_node(Gossip *gossip)
{
	P2pId nobody = {0};
	RpArg args[] = {rp_arg_bytes(&nobody, P2P_ID_SIZE)};
	RpCatalog catalog;
	char release[NAMEDATALEN];

	gossip->force_leave = false;
	rp_catalog_open(&catalog);
	if (rp_catalog_run("SELECT force_leave, coalesce(sponsor_id, $1) FROM replp2p.local_node",
					   SPI_OK_SELECT, args, lengthof(args)) > 0)
	{
		gossip->force_leave = DatumGetBool(rp_column(0, 1));
		rp_column_bytes(0, 2, &gossip->sponsor, P2P_ID_SIZE);
	}
	gossip->is_updated = rp_extension_is_updated(release);
	rp_catalog_close(&catalog);
	gossip->has_left = rp_membership_has_left();
	if (gossip->has_left)
		pg_atomic_write_u32(&gossip->node->leaves, 1);
}

/* If the node leaves for an upgrade, stop apply, and record which transactions its tables have. */
static void
gossip_record_former(Gossip *gossip)
{
	bool is_prepared;

	StartTransactionCommand();
	is_prepared = rp_upgrade_is_prepared();
	CommitTransactionCommand();
	if (!is_prepared)
		return;
	rp_worker_stop(gossip->node, RP_WORKER_APPLY);
	StartTransactionCommand();
	PushActiveSnapshot(GetTransactionSnapshot());
	if (gossip->force_leave || rp_has_lost_writes(MyDatabaseId))
		rp_former_record(gossip->node, false, true);
	else
	{
		rp_former_record_sent(gossip->node);
		rp_landmarks_last_store(gossip->node);
	}
	PopActiveSnapshot();
	CommitTransactionCommand();
}

/* Remove the node from the catalog, and exit. */
static void
gossip_remove_node(Gossip *gossip)
{
	gossip_record_former(gossip);
	ereport(LOG,
			errmsg("node has left its replp2p group%s", gossip->force_leave ? " by force" : ""));
	rp_node_remove(gossip->node, rp_alone_after_leave);
	gossip_reload_catalog(gossip);
	proc_exit(0);
}

/* Make a node that is being created active once capture has its slot. */
static void
gossip_become_active(Gossip *gossip)
{
	bool ready = rp_capture_progress(gossip->node).ready;

	if (ready)
	{
		rp_node_set_status(gossip->node, RP_NODE_ACTIVE);
		MemoryContextSwitchTo(gossip->step);
		rp_event_report(gossip->node, (RpEvent) {RP_EVENT_CREATED},
						"node \"%s\" has created group \"%s\"",
						rp_member_name(gossip->node, RP_SELF), gossip->node->group_name);
		gossip_reload_catalog(gossip);
	}
	if (rp_node_status(gossip->node) == RP_NODE_CREATING)
		rp_worker_wait(gossip->node, RP_WORKER_GOSSIP, CREATING_MS);
}

/* One round of the event loop. */
static void
gossip_exchange_messages(Gossip *gossip)
{
	bool changed = false;
	bool is_tick;
	bool has_new_turn_message;
	int64 due_us;
	int64 left_us;
	const char *evicted_by;
	int64 closures_due_us;
	int64 deadlocks_due_us;
	int64 locks_due_us;
	int64 check_due_us;

	if (gossip->life == NULL)
		gossip_prepare(gossip);
	gossip_follow_membership(gossip);
	if (gossip->freeze_due)
		gossip_publish_freezes(gossip);
	if (gossip->node->progress->yields_to != 0 && rp_acks_any_wanted(gossip->node))
		rp_pull_commit(gossip->pull); /* it acknowledges what is stored, and not yet applied */
	if (gossip_absorb_states(gossip, &changed))
		rp_majority_update(gossip->node);
	check_due_us = rp_start_check_step(gossip->node, !rp_restored_is_unproven());
	is_tick = rp_monotonic_us() >= gossip->tick_due_us;
	/* first, because a shutdown waits for the end of the turn */
	closures_due_us = rp_closure_requests_step(gossip->node);
	deadlocks_due_us = rp_closure_deadlocks_watch(gossip->node);
	has_new_turn_message = rp_turn_voting_step(gossip->node, changed || is_tick);
	if (is_tick)
	{
		gossip_run_interval(gossip);
		changed = true;
	}
	else if (has_new_turn_message)
		changed |= gossip_publish_state(gossip, false);
	else if (rp_acks_wanted(gossip->node, RP_ACK_STATE) || rp_detector_is_suspected(gossip->node))
		changed |= gossip_publish_state(gossip, !rp_detector_is_suspected(gossip->node));
	if (changed && !gossip->has_left)
		rp_stability_step(gossip->stability);
	locks_due_us = rp_locks_upkeep(gossip->node, is_tick);
	rp_peers_send_due(gossip->peers, changed);
	rp_pull_store(gossip->pull);
	rp_pull_prepare(gossip->pull);
	rp_events_save(gossip->node);

	due_us = Min(gossip->tick_due_us, rp_turn_voting_due_us());
	due_us = Min(due_us, Min(closures_due_us, deadlocks_due_us));
	due_us = Min(due_us, Min(locks_due_us, check_due_us));
	if (rp_pull_due_us(gossip->pull) != 0)
		due_us = Min(due_us, rp_pull_due_us(gossip->pull));
	left_us = due_us - rp_monotonic_us();
	if (!rp_peers_wait(gossip->peers, left_us <= 0 ? 0 : rp_timeout_ms(left_us)))
		rp_pull_store(gossip->pull);
	evicted_by = rp_peers_evicted_by(gossip->peers);
	if (evicted_by != NULL && rp_node_status(gossip->node) == RP_NODE_LEAVING)
		gossip->force_leave = true; /* no member waits for its changes any more */
	else if (evicted_by != NULL)
		rp_evict_self(gossip->node, evicted_by);
}

/*
 * Read the key and create what the exchange of messages needs. gossip_follow_membership() opens
 * the logs.
 */
static void
gossip_prepare(Gossip *gossip)
{
	MemoryContext life =
		AllocSetContextCreate(TopMemoryContext, "replp2p gossip", ALLOCSET_DEFAULT_SIZES);

	MemoryContextSwitchTo(life);
	gossip->me = palloc0(sizeof(RpIdentity));
	rp_before_exit(gossip_wipe_identity, PointerGetDatum(gossip->me));
	rp_identity_read(MyDatabaseId, gossip->me);
	RP_CRASH_POINT("gossip_before_incarnation");
	if (rp_clones_begin(gossip->node))
	{
		rp_own_address_check(gossip->node);
		/* only a server that has gone through recovery has replayed WAL */
		rp_event_report(gossip->node, (RpEvent) {RP_EVENT_STARTED},
						"the server of node \"%s\" has started after %s",
						rp_member_name(gossip->node, RP_SELF),
						XLogRecPtrIsInvalid(GetXLogReplayRecPtr(NULL))
							? "a clean shutdown"
							: "a crash or another recovery");
	}
	LWLockAcquire(&gossip->node->lock, LW_SHARED);
	pg_atomic_write_u32(&gossip->node->gossip_released, gossip->node->nreleased);
	LWLockRelease(&gossip->node->lock);
	gossip->pull = rp_pull_make(gossip->node, gossip->me);
	rp_pull_donor_set(gossip->pull, &gossip->sponsor);
	gossip->peers = rp_peers_make(gossip->node, gossip->me, gossip->pull);
	gossip->stability = rp_stability_make(gossip->node);
	gossip->leave = rp_leave_make(gossip->node, gossip->me, rp_numbers_hand_over);
	gossip->generation = 0;
	gossip->life = life;
	MemoryContextSwitchTo(gossip->step);
}

/* Wipe the secret key when the worker exits. */
static void
gossip_wipe_identity(int code, Datum arg)
{
	(void) code;
	p2p_wipe(DatumGetPointer(arg), sizeof(RpIdentity));
}

/* Make logs and links follow membership if a new one was loaded. */
static void
gossip_follow_membership(Gossip *gossip)
{
	uint64 loaded;

	LWLockAcquire(&gossip->node->lock, LW_SHARED);
	loaded = gossip->node->loaded_generation;
	LWLockRelease(&gossip->node->lock);
	if (gossip->generation == loaded)
		return;
	if (pg_atomic_read_u32(&gossip->node->gossip_released) != gossip->node->nreleased)
	{
		rp_pull_commit(gossip->pull);
		rp_worker_exit_for_restart(gossip->node, RP_WORKER_GOSSIP); /* see apply/free_slots.c */
	}
	gossip->generation = loaded;
	rp_pull_refresh(gossip->pull);
	rp_peers_refresh(gossip->peers);
	rp_detector_refresh(gossip->node);
	gossip->tick_due_us = 0;
	gossip->freeze_due = true;
	gossip->numbers_due = true;
}

/*
 * Flush what former members have sent (their links are closed by now), and publish the freezes that
 * are missing.
 */
static void
gossip_publish_freezes(Gossip *gossip)
{
	RpNode *node = gossip->node;
	bool closed[RP_MAX_MEMBERS];
	bool any_evicted;

	LWLockAcquire(&node->lock, LW_SHARED);
	any_evicted = node->any_evicted;
	LWLockRelease(&node->lock);
	gossip->freeze_due = false;
	if (!any_evicted || gossip->has_left)
		return;
	rp_pull_commit(gossip->pull);
	for (int slot = 0; slot < RP_MAX_MEMBERS; slot++)
		closed[slot] = !rp_peers_is_linked(gossip->peers, slot);
	gossip->freeze_due = !rp_evict_freeze(node, gossip->me, closed);
	MemoryContextSwitchTo(gossip->step);
}

/* Take over the states of other members that have arrived since the last call, from any peer.
 * Return whether there are any. Set *any_differs if one of them is more than a heartbeat. */
static bool
gossip_absorb_states(Gossip *gossip, bool *any_differs)
{
	RpNode *node = gossip->node;
	uint64 counters[RP_MAX_MEMBERS];
	int nslots;
	bool any = false;

	LWLockAcquire(&node->lock, LW_SHARED);
	nslots = node->nmembers;
	LWLockAcquire(&node->contacts->lock, LW_SHARED);
	for (int slot = 0; slot < nslots; slot++)
		counters[slot] = node->members[slot].status == RP_MEMBER_FREE
							 ? 0
							 : node->contacts->members[slot].heard_counter;
	LWLockRelease(&node->contacts->lock);
	LWLockRelease(&node->lock);

	for (int slot = RP_SELF + 1; slot < nslots; slot++)
	{
		uint8 memory[P2P_STATE_MAX_SIZE];
		P2pNodeState state;

		if (counters[slot] <= gossip->seen[slot] || !rp_state_read(node, slot, memory, &state))
			continue;
		*any_differs |= state.same_since == 0 || state.same_since > gossip->seen[slot];
		gossip->seen[slot] = state.counter;
		rp_pull_heard(gossip->pull, slot, &state);
		rp_turn_voting_hear(slot, &state.turn_message);
		rp_released_strip(node, &state.ack); /* the next ack must cover this one */
		rp_stability_hear(gossip->stability, slot, &state.node, &state.ack);
		any = true;
	}
	return any;
}

/* Publish this node's state. Return whether it has changed. */
static bool
gossip_publish_state(Gossip *gossip, bool hurry)
{
	if (!rp_state_publish(gossip->node, gossip->me,
						  gossip->is_updated ? p2p_versions.newest : rp_protocol_here().oldest,
						  rp_service_find(gossip->node), hurry))
		return false;
	rp_pollers_acknowledge(gossip->node);
	return true;
}

/* Do what is due once in each gossip interval. */
static void
gossip_run_interval(Gossip *gossip)
{
	gossip->tick_due_us = rp_monotonic_us() + (int64) rp_gossip_interval_ms * 1000;
	rp_peers_refresh(gossip->peers); /* replp2p.unreachable_peers may have changed */
	rp_detector_refresh(gossip->node);
	rp_pull_refresh(gossip->pull); /* what is applied here has advanced */
	rp_pull_repair(gossip->pull);
	rp_pull_watch(gossip->pull);
	rp_pull_commit(gossip->pull); /* so that the state says what is durable now */
	rp_clones_judge(gossip->node, rp_restored_watch(gossip->node, gossip->me));
	rp_copy_end_others(gossip->node);
	rp_majority_update(gossip->node);
	rp_losses_report(gossip->node);
	(void) gossip_publish_state(gossip, false);
	rp_protocol_agree(gossip->node);
	rp_addresses_take(gossip->node);
	MemoryContextSwitchTo(gossip->step);
	if (!gossip->has_left)
		rp_stability_trim(gossip->stability);
	if (gossip->numbers_due && rp_node_status(gossip->node) == RP_NODE_ACTIVE)
	{
		gossip->numbers_due = !rp_numbers_follow(gossip->node, gossip->me);
		MemoryContextSwitchTo(gossip->step);
	}
	if (rp_node_status(gossip->node) == RP_NODE_LEAVING)
		gossip_continue_leave(gossip);
}

/* Take the next step of leaving, if it is possible now. */
static void
gossip_continue_leave(Gossip *gossip)
{
	if (!gossip->has_left)
		rp_leave_announce(gossip->leave);
	else if (rp_leave_may_go(gossip->leave))
		gossip_remove_node(gossip);
	MemoryContextSwitchTo(gossip->step);
}
