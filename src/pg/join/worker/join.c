/*
 * join.c
 *	  The join worker: turns this database into a node, as join_group() has requested.
 *
 *	  status    phases in stat_join
 *	  joining   connecting     wait until capture has created its slot; connect to the sponsor
 *	            admission      JOIN: the sponsor admits this node to the group
 *	            schema ...     the copy: copy.c
 *	            completing
 *	  catchup   catching up    gossip pulls, and apply applies, everything that the other members
 *	                           had when this phase began
 *	  active    ready          the worker exits
 *	  rewinding                the same copy, for a member with void commits: rewind.c
 *
 * The order matters. Capture creates its slot before the copy begins, so it sees every transaction
 * that writes to copied rows. The sponsor admits this node before the copy takes its snapshot.
 * Since its admission, this node counts for stability, and no member trims changes that it still
 * needs.
 *
 * An error ends the attempt. stat_join shows the error, and the worker retries after a delay, which
 * doubles from 1 to 60 seconds while no attempt gets further than the earlier ones. The next
 * attempt keeps what was copied. This also holds if the worker dies: the next worker finds in the
 * catalog how far the join has come (plan.c). The sponsor accepts the invite again, because it
 * comes from the same key. A broken connection is usually replaced within the attempt
 * (transfer/donor_session.c).
 *
 * If a database joins again and its sponsor is lost, another member becomes the sponsor. That
 * member must know the admission, or inherit the invite (successor.c). Such a join copies all rows
 * in one transaction, so it keeps none of the first sponsor.
 *
 * Some errors last until an operator acts (rp_join_error_lasts). wait_for_ready() reports such an
 * error when two attempts in a row have failed with it. Each call of wait_for_ready() starts the
 * next attempt at once.
 *
 * The worker holds no LWLock while it waits. It reads the secret of the invite from a file each
 * time that it needs it, and removes the file before the node becomes active.
 */
#include "postgres.h"

#include "access/xact.h"
#include "mb/pg_wchar.h"
#include "miscadmin.h"
#include "replication/origin.h"
#include "storage/latch.h"
#include "utils/builtins.h"
#include "utils/memutils.h"
#include "utils/snapmgr.h"

#include "p2p_message.h"

#include "join/differences/resend.h"
#include "join/plan/base.h"
#include "join/progress.h"
#include "join/rewind/rewind.h"
#include "join/tables/other_donors.h"
#include "join/worker/copy.h"
#include "leader/poll.h"
#include "membership/member_events.h"
#include "membership/members.h"
#include "membership/membership.h"
#include "membership/others.h"
#include "node/identity.h"
#include "node/progress/leadership.h"
#include "node/progress/progress.h"
#include "node/status/events.h"
#include "node/subjects/join_progress.h"
#include "node/workers/worker.h"
#include "query/catalog.h"
#include "sequences/numbers.h"
#include "server/compat_origins.h"
#include "server/compat_version.h"
#include "support/backoff.h"
#include "support/crashpoint.h"
#include "support/error_text.h"
#include "support/monotonic.h"
#include "support/settings.h"
#include "support/wait.h"

#define RETRY_FIRST_MS 1000
#define RETRY_LAST_MS 60000
/* The same for a rewind, which no operator watches. */
#define REWIND_FIRST_MS 250
#define REWIND_LAST_MS 5000
#define LOOK_MS 1000 /* polling interval for conditions that do not wake this worker */
/* The sponsor waits for its capture worker before it answers. */
#define ADMISSION_TIMEOUT_MS 120000
/*
 * How many times, and at which interval, the sponsor takes a new snapshot until it covers those of
 * the other donors. Nothing is copied from donors that are still ahead then.
 */
#define COVER_TRIES 50
#define COVER_WAIT_MS 100
/*
 * The choice of other donors needs long lists, on one connection. After so many attempts in a row
 * that have failed before they had their snapshots, the sponsor is the only donor.
 */
#define MAX_UNFINISHED 2
/* How long the sponsor's session may wait for a lock on a table. */
#define LOCK_WAIT_MS 60000

static void step_copy(RpNode *node);
static void step_replace_sponsor(RpNode *node);
static void step_catch_up(RpNode *node);
static void step_rewind(RpNode *node);

/*
 * Clean up after an error. Show it in stat_join, and log it unless it repeats the previous error.
 */
static void
attempt_failed(RpNode *node)
{
	ErrorData *error = CopyErrorData();
	char *text = error->detail == NULL ? pstrdup(error->message)
									   : psprintf("%s: %s", error->message, error->detail);
	char shown[RP_ERROR_TEXT_SIZE];
	bool news;

	LWLockReleaseAll();
	LWLockAcquire(&node->join->lock, LW_EXCLUSIVE);
	rp_text_store(shown, sizeof(shown), text);
	news = strcmp(shown, node->join->last_error.message) != 0;
	rp_error_set(&node->join->last_error, shown, error->hint,
				 rp_error_quotes_rows(error->sqlerrcode));
	/*
	 * count only repeated errors: the first may come from a schema change on the sponsor, which the
	 * next attempt handles by starting over
	 */
	node->join->nblocked += !news && rp_join_error_lasts(error->sqlerrcode);
	node->join->nfailures++;
	node->join->waits_for[0] = '\0';
	LWLockRelease(&node->join->lock);
	if (news)
		EmitErrorReport();
	FlushErrorState();
	ConditionVariableCancelSleep();
	AbortOutOfAnyTransaction();
	replorigin_session_origin = InvalidRepOriginId;
	ConditionVariableBroadcast(&node->status_cv);
}

/* Run a step of the join. Returns the SQLSTATE of its error, or 0. */
static int
step_attempt(RpNode *node, void (*step)(RpNode *node))
{
	MemoryContext context =
		AllocSetContextCreate(TopMemoryContext, "replp2p join", ALLOCSET_DEFAULT_SIZES);
	volatile int code = 0;

	LWLockAcquire(&node->join->lock, LW_EXCLUSIVE);
	node->join->retry_wanted = false;
	LWLockRelease(&node->join->lock);
	MemoryContextSwitchTo(context);
	PG_TRY();
	{
		step(node);
	}
	PG_CATCH();
	{
		MemoryContextSwitchTo(context);
		code = geterrcode();
		attempt_failed(node);
	}
	PG_END_TRY();
	MemoryContextSwitchTo(TopMemoryContext);
	MemoryContextDelete(context);
	return code;
}

/* Return whether wait_for_ready() has asked for an attempt since the last one began. */
static bool
retry_is_wanted(RpNode *node)
{
	bool wanted;

	LWLockAcquire(&node->join->lock, LW_SHARED);
	wanted = node->join->retry_wanted;
	LWLockRelease(&node->join->lock);
	return wanted;
}

/* Wait before the next attempt, at most until the monotonic time end_us. */
static void
retry_wait(RpNode *node, int64 end_us)
{
	int64 left_us;

	while ((left_us = end_us - rp_monotonic_us()) > 0 && !retry_is_wanted(node))
		rp_worker_wait(node, RP_WORKER_JOIN, left_us / 1000 + 1);
}

/* Return whether the last attempt has kept more rows or indexes than any before it. */
static bool
attempt_has_advanced(RpNode *node)
{
	static int64 furthest = 0;
	int64 before = furthest;

	LWLockAcquire(&node->join->lock, LW_SHARED);
	furthest = Max(furthest, node->join->bytes_processed + node->join->indexes_processed);
	LWLockRelease(&node->join->lock);
	return furthest > before;
}

/* Run the join worker of a database. */
void
rp_join_main(Datum dboid)
{
	RpNode *node = rp_worker_open(dboid, RP_WORKER_JOIN);
	RpBackoff retry = {0};

	LWLockAcquire(&node->join->lock, LW_EXCLUSIVE);
	if (node->join->started_at == 0)
		node->join->started_at = GetCurrentTimestamp();
	LWLockRelease(&node->join->lock);

	for (;;)
	{
		RpNodeStatus status = rp_node_status(node);
		int code;

		if (status == RP_NODE_JOINING)
			code = step_attempt(node, step_copy);
		else if (status == RP_NODE_CATCHUP)
			code = step_attempt(node, step_catch_up);
		else if (status == RP_NODE_REWINDING)
			code = step_attempt(node, step_rewind);
		else
			rp_worker_exit_for_restart(node, RP_WORKER_JOIN); /* a later rewind needs no delay */
		if (status == RP_NODE_JOINING && ERRCODE_TO_CATEGORY(code) == ERRCODE_CONNECTION_EXCEPTION)
			(void) step_attempt(node, step_replace_sponsor);
		if (code == 0)
			rp_backoff_reset(&retry);
		else if (status == RP_NODE_REWINDING)
			rp_backoff_fail(&retry, REWIND_FIRST_MS, REWIND_LAST_MS);
		else if (attempt_has_advanced(node))
			rp_backoff_set(&retry, RETRY_FIRST_MS);
		else
			rp_backoff_fail(&retry, RETRY_FIRST_MS, RETRY_LAST_MS);
		retry_wait(node, retry.due_us);
	}
}

/* Encode JOIN or JOIN_CHECK. Returns false if the file with the secret no longer exists. */
static bool
request_write(const RpJoin *join, P2pMessageKind kind, P2pWriter *w)
{
	P2pJoin *message = rp_secret_alloc(sizeof(P2pJoin));

	if (!rp_join_secret_read(join->node->dboid, message->secret))
		return false;
	strlcpy(message->name, join->name, sizeof(message->name));
	strlcpy(message->dsn, join->dsn, sizeof(message->dsn));
	message->server_version = RP_SERVER_VERSION;
	strlcpy(message->encoding, GetDatabaseEncodingName(), sizeof(message->encoding));
	p2p_put_join(w, kind, message);
	if (w->overflow)
		elog(ERROR, "a join request does not fit");
	return true;
}

/*
 * Wait until capture has created its slot. Capture shows in stat_join what it waits for, perhaps
 * before this process has started.
 */
static void
wait_for_capture(RpNode *node)
{
	LWLockAcquire(&node->join->lock, LW_EXCLUSIVE);
	strlcpy(node->join->phase, "connecting", sizeof(node->join->phase));
	LWLockRelease(&node->join->lock);
	/* capture wakes all workers when it is ready */
	while (!rp_capture_progress(node).ready)
		rp_worker_wait(node, RP_WORKER_JOIN, LOOK_MS);
}

/* Raise the ERROR for a refusal by the sponsor. */
static void
refusal_raise(P2pErrorCode code, const char *text)
{
	bool final = code == P2P_ERROR_INVITE_INVALID || code == P2P_ERROR_INVITE_EXPIRED ||
				 code == P2P_ERROR_INVITE_USED || code == P2P_ERROR_NAME_TAKEN ||
				 code == P2P_ERROR_EVICTED || code == P2P_ERROR_INCOMPATIBLE;

	ereport(ERROR, errcode(final ? ERRCODE_INVALID_PARAMETER_VALUE : ERRCODE_CONNECTION_EXCEPTION),
			errmsg("the sponsor has refused the join"), errdetail("The sponsor says: %s", text),
			final ? errhint("Call replp2p.leave_group(force => true), and join again with a "
							"new invite.")
				  : errhint("The join is retried automatically."));
}

/* Ask the sponsor to admit this node. */
static void
admission_request(RpJoin *join)
{
	uint8 *request = rp_secret_alloc(P2P_JOIN_MAX_SIZE);
	char text[P2P_TEXT_SIZE];
	StringInfoData answer;
	P2pJoinReply reply;
	P2pErrorCode code;
	P2pWriter w;
	P2pReader r;
	char *error = NULL;
	uint8 kind;

	p2p_writer_init(&w, request, P2P_JOIN_MAX_SIZE);
	if (!request_write(join, P2P_MSG_JOIN, &w))
		ereport(ERROR, errcode(ERRCODE_OBJECT_NOT_IN_PREREQUISITE_STATE),
				errmsg("the secret of the invite is missing"),
				errhint("Call replp2p.leave_group(force => true), and join again with a new "
						"invite."));
	initStringInfo(&answer);
	if (!rp_peer_session_call(join->donor, request, w.length, ADMISSION_TIMEOUT_MS, &answer,
							  &error))
		rp_join_donor_error(join, error);

	p2p_reader_init(&r, answer.data, (size_t) answer.len);
	kind = p2p_get_u8(&r);
	if (kind == P2P_MSG_ERROR && p2p_get_error(&r, &code, text) == P2P_OK)
		refusal_raise(code, text);
	if (kind != P2P_MSG_JOIN_REPLY || p2p_get_join_reply(&r, &reply) != P2P_OK ||
		p2p_id_compare(&reply.sponsor.id, &join->sponsor) != 0)
		ereport(ERROR, errcode(ERRCODE_PROTOCOL_VIOLATION),
				errmsg("the sponsor has sent an invalid reply"),
				errhint("Use the same version of replp2p on both servers."));
	strlcpy(join->sponsor_name, reply.sponsor_name, sizeof(join->sponsor_name));
	ereport(LOG, errmsg("admitted to group \"%s\" by node \"%s\"", reply.group_name,
						reply.sponsor_name));
}

/* Return whether a member accepts this node in place of the sponsor. */
static bool
is_admitted_at(RpJoin *join, const RpSponsor *other)
{
	uint8 *request = rp_secret_alloc(P2P_JOIN_MAX_SIZE);
	StringInfo answer = makeStringInfo();
	char *error = NULL;
	P2pWriter w;

	p2p_writer_init(&w, request, P2P_JOIN_MAX_SIZE);
	return request_write(join, P2P_MSG_JOIN, &w) &&
		   rp_peer_call(other->dsn, &join->me, &join->me.group, &other->id, request, w.length,
						answer, &error) &&
		   answer->data[0] == P2P_MSG_JOIN_REPLY;
}

/* Make another member the sponsor, if one can be. */
static void
step_replace_sponsor(RpNode *node)
{
	RpJoin *join = rp_join_begin(node);
	ListCell *cell;

	foreach(cell, rp_former_sponsors(&join->sponsor))
	{
		const RpSponsor *other = lfirst(cell);

		if (!is_admitted_at(join, other))
			continue;
		StartTransactionCommand();
		rp_sponsor_record(other);
		CommitTransactionCommand();
		ereport(LOG, errmsg("the sponsor has failed, so another member replaces it"));
		return;
	}
}

/* Reset the counters of stat_join. */
static void
progress_reset(RpNode *node)
{
	LWLockAcquire(&node->join->lock, LW_EXCLUSIVE);
	node->join->tables_total = node->join->tables_processed = 0;
	node->join->indexes_total = node->join->indexes_processed = 0;
	node->join->bytes_total = node->join->bytes_processed = 0;
	node->join->rows_processed = 0;
	LWLockRelease(&node->join->lock);
}

/* Load the members from the catalog into shared memory. */
static void
members_reload(RpNode *node)
{
	MemoryContext context = CurrentMemoryContext;

	StartTransactionCommand();
	(void) rp_members_load(node);
	CommitTransactionCommand();
	MemoryContextSwitchTo(context);
	rp_launcher_wake();
	rp_worker_wake(node, RP_WORKER_GOSSIP);
}

/*
 * Return whether to wait for a snapshot of the sponsor that covers the snapshots of the other
 * donors, and the transactions that the local tables already contain.
 */
static bool
snapshot_is_early(RpJoin *join, int tries, int64 until_us)
{
	if (join->state == NULL || rp_sponsor_has_applied(join))
		return tries < COVER_TRIES && !rp_join_donors_covered(join);
	rp_join_phase_set(join->node, "admission", "the sponsor to apply what this node has");
	return rp_monotonic_us() < until_us;
}

/*
 * Take the snapshots of all donors. The sponsor's snapshot is taken last, so that it covers the
 * other snapshots.
 */
static void
snapshots_take(RpJoin *join)
{
	static int nunfinished = 0; /* calls in a row that an error has ended */
	int64 until_us = rp_monotonic_us() + RP_LAGGING_TIMEOUT_US;

	if (rp_node_is_relay(join->node))
	{
		rp_join_snapshot_take(join, LOCK_WAIT_MS);
		return;
	}
	if (nunfinished++ < MAX_UNFINISHED)
		rp_join_donors_begin(join);
	rp_join_donors_open(join);
	RP_CRASH_POINT("join_between_snapshots");
	rp_join_snapshot_take(join, LOCK_WAIT_MS);
	for (int i = 0; snapshot_is_early(join, i, until_us); i++)
	{
		rp_join_snapshot_end(join);
		rp_worker_wait(join->node, RP_WORKER_JOIN, COVER_WAIT_MS);
		rp_join_snapshot_take(join, LOCK_WAIT_MS);
	}
	rp_join_donors_drop_ahead(join);
	rp_join_snapshot_keep(join);
	nunfinished = 0;
}

/* Copy the sponsor. This changes the status from joining to catchup. */
static void
step_copy(RpNode *node)
{
	RpJoin *join = rp_join_begin(node);

	progress_reset(node);
	wait_for_capture(node);
	rp_join_phase_set(node, "connecting", NULL);
	RP_CRASH_POINT("join_before_admission");
	rp_join_donor_open(join);
	rp_join_phase_set(node, "admission", NULL);
	admission_request(join);
	snapshots_take(join);
	rp_configuration_note(node, join->donor);
	rp_join_copy(join);
	rp_peer_close(join->donor);
	members_reload(node);
	ereport(LOG, errmsg("copied " INT64_FORMAT " rows of " INT64_FORMAT " tables",
						node->join->rows_processed, node->join->tables_processed));
}

/*
 * Tell the sponsor that the copy is complete, so that it may leave the group. A failure does no
 * harm: the sponsor may also leave when this node is active.
 */
static void
copy_completion_report(RpJoin *join)
{
	uint8 *request = rp_secret_alloc(P2P_JOIN_MAX_SIZE);
	StringInfoData answer;
	P2pWriter w;
	char *error = NULL;

	p2p_writer_init(&w, request, P2P_JOIN_MAX_SIZE);
	if (!request_write(join, P2P_MSG_JOIN_CHECK, &w))
		return;
	initStringInfo(&answer);
	(void) rp_peer_call(join->sponsor_dsn, &join->me, &join->me.group, &join->sponsor, request,
						w.length, &answer, &error);
}

/* Return whether the target is applied. If not, show in stat_join how much is missing. */
static bool
target_is_reached(RpNode *node, const P2pVector *target)
{
	uint64 lacking = rp_others_lacking(node, target);
	char waits_for[sizeof(node->join->waits_for)];

	snprintf(waits_for, sizeof(waits_for), UINT64_FORMAT " transactions of other nodes", lacking);
	if (lacking > 0)
		rp_join_phase_set(node, "catching up", waits_for);
	return lacking == 0;
}

/* Wait until this node has applied everything that the other members store now. */
static void
wait_for_target(RpNode *node)
{
	int64 began_us = rp_monotonic_us();
	P2pVector *target = palloc(sizeof(P2pVector));

	rp_join_phase_set(node, "catching up", "contact with another member");
	while (!rp_others_stored_read(node, began_us, target))
		rp_worker_wait(node, RP_WORKER_JOIN, LOOK_MS);
	ConditionVariablePrepareToSleep(&node->progress->applied_cv);
	while (!target_is_reached(node, target))
	{
		rp_worker_check(node, RP_WORKER_JOIN);
		(void) rp_sleep_on(&node->progress->applied_cv, RP_NO_DEADLINE, LOOK_MS, RP_WAIT_APPLIED);
	}
	ConditionVariableCancelSleep();
	pfree(target);
}

/* Make the node active, and tell the other members its role unless it is a peer. */
static void
activate(RpJoin *join)
{
	RpNode *node = join->node;
	RpRole role;

	LWLockAcquire(&node->lock, LW_SHARED);
	role = node->members[RP_SELF].role;
	LWLockRelease(&node->lock);
	StartTransactionCommand();
	PushActiveSnapshot(GetTransactionSnapshot());
	/* the sequences may begin after all marks, so new marks must precede the writes of clients */
	rp_numbers_publish_marks();
	if (role != RP_ROLE_PEER)
		rp_membership_add_role(node, &join->me, RP_SELF, role);
	rp_node_set_status(node, RP_NODE_ACTIVE);
	rp_join_report(node);
	PopActiveSnapshot();
	CommitTransactionCommand();
}

/* Apply what has changed since the snapshot. This changes the status from catchup to active. */
static void
step_catch_up(RpNode *node)
{
	RpJoin *join = rp_join_begin(node);

	rp_join_phase_set(node, "catching up", NULL);
	copy_completion_report(join);
	members_reload(node);
	rp_configuration_await(node);
	wait_for_target(node);
	rp_unsent_publish(node);
	rp_join_secret_remove(node->dboid);
	rp_join_errors_forget(node);
	/* the phase first, because a client that has waited for the status may read it next */
	rp_join_phase_set(node, "ready", NULL);
	activate(join);
	MemoryContextSwitchTo(join->memory);
	members_reload(node);
	ereport(LOG, errmsg("the join is complete: node \"%s\" is active", join->name));
}

/* Replace the tables of a former leader. This changes the status from rewinding to active. */
static void
step_rewind(RpNode *node)
{
	RpJoin *join;

	progress_reset(node);
	/* after a start, the node first finds out again which of its commits are void */
	while (rp_election(node).state != P2P_ELECTION_VOID || node->leadership->is_damaged)
		rp_worker_wait(node, RP_WORKER_JOIN, COVER_WAIT_MS);
	rp_join_phase_set(node, "connecting", NULL);
	join = rp_rewind_open(node, LOCK_WAIT_MS);
	(void) rp_configuration_learn(node, join->donor);
	/* the others must not keep their logs, or wait with an eviction, for a node that is stuck */
	if (node->join->nfailures >= RP_REWIND_STUCK_FAILURES)
		rp_rewind_pass(join);
	RP_CRASH_POINT("rewind_before_copy");
	rp_join_copy(join);
	rp_peer_close(join->donor);
	members_reload(node);
	rp_join_errors_forget(node);
	rp_join_phase_set(node, "ready", NULL);
	rp_rewind_end(node);
	rp_event_report(node, (RpEvent) {RP_EVENT_REWOUND},
					"node \"%s\" has taken back its void commits, and follows the leader",
					rp_member_name(node, RP_SELF));
}
