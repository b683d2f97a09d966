/*
 * group.c
 *	  SQL functions for the membership of this node: create_group(), create_invite(),
 *	  wait_for_ready(), set_node_dsn(), leave_group() and prepare_upgrade(). join_group() has a file
 *	  of its own.
 *
 * The functions that change the node check their arguments and record a request. Workers carry it
 * out after the commit.
 *
 * create_group() inserts the first row of the membership log, replp2p.membership. The replication
 * slot does not exist yet, so capture never sees this row. Nodes that join later get it because a
 * join copies the whole table.
 */
#include "postgres.h"

#include "access/xact.h"
#include "fmgr.h"
#include "miscadmin.h"
#include "storage/condition_variable.h"
#include "storage/latch.h"
#include "utils/builtins.h"
#include "utils/lsyscache.h"
#include "utils/timestamp.h"
#include "utils/wait_event.h"

#include "p2p_crypto.h"
#include "p2p_token.h"

#include "join/admission/admission.h"
#include "join/admission/invites.h"
#include "leader/leader_sql.h"
#include "link/dsn.h"
#include "link/linkage.h"
#include "membership/adopted_roles.h"
#include "membership/evict.h"
#include "membership/majority.h"
#include "membership/member_name.h"
#include "membership/members.h"
#include "membership/membership.h"
#include "membership/setup.h"
#include "membership/write_refusal.h"
#include "node/identity.h"
#include "node/lifecycle/at_commit.h"
#include "node/lifecycle/standby.h"
#include "node/local_node.h"
#include "node/names.h"
#include "node/progress/status_wait.h"
#include "node/shmem.h"
#include "node/status/faults.h"
#include "node/subjects/join_progress.h"
#include "node/workers/worker.h"
#include "placement/places.h"
#include "placement/provider.h"
#include "query/catalog.h"
#include "rejoin/automatic.h"
#include "rejoin/rejoin.h"
#include "rejoin/restore.h"
#include "schema/exemptions.h"
#include "schema/send/key_index.h"
#include "schema/turn/turn_log.h"
#include "sequences/numbers.h"
#include "spokes/rules.h"
#include "support/monotonic.h"
#include "support/random.h"
#include "support/settings.h"
#include "tables/local_extensions.h"
#include "transfer/former.h"

/* Limit of an invite's lifetime. Any server that has an unused invite can join the group. */
#define INVITE_MAX_LIFE_US (30 * USECS_PER_DAY)

/* How long create_invite() waits for a group that is being created. */
#define CREATION_TIMEOUT_MS 60000

PG_FUNCTION_INFO_V1(rp_create_group);
PG_FUNCTION_INFO_V1(rp_create_invite);
PG_FUNCTION_INFO_V1(rp_wait_for_ready);
PG_FUNCTION_INFO_V1(rp_is_cut_off);
PG_FUNCTION_INFO_V1(rp_leave_group);
PG_FUNCTION_INFO_V1(rp_prepare_upgrade);
PG_FUNCTION_INFO_V1(rp_set_node_dsn);

static void ready_wait(int64 until_us);

/* Fill in a membership row about this node. The caller sets row->change. */
static void
self_describe(const RpIdentity *me, const char *name, const char *dsn, RpMembershipRow *row)
{
	memset(row, 0, sizeof(*row));
	row->subject = me->self;
	strlcpy(row->name, name, sizeof(row->name));
	strlcpy(row->dsn, dsn, sizeof(row->dsn));
	memcpy(row->public_key, me->public_key, sizeof(row->public_key));
}

/* ERROR if this node is the only hub of a spoke. */
static void
dependent_absent_required(RpNode *node)
{
	const char *spokes = rp_dependent_spokes(node, RP_SELF);

	if (spokes != NULL)
		ereport(ERROR, errcode(ERRCODE_OBJECT_IN_USE),
				errmsg("this node is the only hub of %s", spokes), errhint(RP_OTHER_HUB_HINT));
}

/* SQL: create_group(node_name name, dsn text, group_name name) -> text, the node's id. */
Datum
rp_create_group(PG_FUNCTION_ARGS)
{
	const char *name = RP_ARG_NAME(0, "node_name");
	const char *dsn = RP_ARG_TEXT(1, "dsn");
	const char *group_name = RP_ARG_NAME(2, "group_name");
	char id_text[P2P_ID_TEXT_SIZE];
	RpMembershipRow row;
	RpIdentity *me = rp_secret_alloc(sizeof(RpIdentity));
	P2pId group;

	rp_setup_required("replp2p.create_group()");
	rp_name_required("node", name);
	rp_name_required("group", group_name);
	rp_node_absent_required();
	rp_dsn_require_own(dsn);
	if (rp_dsn_is_spoke(dsn))
		ereport(ERROR, errcode(ERRCODE_INVALID_PARAMETER_VALUE),
				errmsg("a spoke cannot create a group"),
				errhint("Create the group on a hub, whose dsn lacks the keyword \"hubs\"."));

	rp_setup_begin();
	rp_random(&group, sizeof(group));
	rp_identity_make(&group, me);
	{
		RpNewNode node = {me, name, dsn, group_name, RP_NODE_CREATING, RP_ROLE_PEER, NULL, NULL};

		rp_setup_insert(&node);
	}
	self_describe(me, name, dsn, &row);
	row.change = RP_MEMBERSHIP_CREATE;
	rp_membership_add(NULL, me, &row);
	rp_turns_begin(&me->self);
	rp_numbers_begin();
	rp_placements_forget();
	rp_local_extensions_exclude();
	rp_key_indexes_set();
	rp_exemptions_begin();
	if (rp_replicate_roles)
		rp_roles_adopt_needed();

	p2p_id_to_text(&me->self.id, id_text);
	PG_RETURN_TEXT_P(cstring_to_text(id_text));
}

/* Return the time at which a span that starts now ends; ERROR unless it is positive. */
static TimestampTz
time_after(const Interval *span, const char *what)
{
	TimestampTz now = GetCurrentTimestamp();
	TimestampTz then =
		DatumGetTimestampTz(DirectFunctionCall2(timestamptz_pl_interval, TimestampTzGetDatum(now),
												IntervalPGetDatum(span)));

	if (then <= now)
		ereport(ERROR, errcode(ERRCODE_INVALID_PARAMETER_VALUE),
				errmsg("%s must be greater than zero", what),
				errhint("Use an interval such as '10 minutes'."));
	return then;
}

/* If the group is still being created, wait until it is ready. */
static void
await_creation(void)
{
	RpNode *node;
	bool creating;

	if (TransactionIdIsValid(GetTopTransactionIdIfAny()))
		return; /* creating the slot would wait for this transaction */
	creating = rp_local_node_status() == RP_NODE_CREATING;
	/* shared memory learns a moment later than the table that the node is active */
	node = rp_node_current();
	if (creating || (node != NULL && rp_node_status(node) == RP_NODE_CREATING))
		ready_wait(rp_monotonic_us() + CREATION_TIMEOUT_MS * INT64CONST(1000));
}

/* SQL: create_invite(expires_in interval) -> text, with which one node can join. */
Datum
rp_create_invite(PG_FUNCTION_ARGS)
{
	char text[P2P_INVITE_TEXT_SIZE];
	TimestampTz expires_at;
	RpNode *node;
	Datum result;

	rp_arg_required(fcinfo, 0, "expires_in");
	rp_writable_required("replp2p.create_invite()");
	await_creation();
	node = rp_active_node_required("replp2p.create_invite()");
	rp_spoke_refuse(node, RP_SELF, "invite nodes", "Call replp2p.create_invite() on a hub.");
	if (rp_node_is_relay(node))
		ereport(ERROR, errcode(ERRCODE_OBJECT_NOT_IN_PREREQUISITE_STATE),
				errmsg("a relay cannot invite nodes, because it has no tables that they could "
					   "copy"),
				errhint("Call replp2p.create_invite() on another member."));
	rp_crypto_required();
	expires_at = time_after(PG_GETARG_INTERVAL_P(0), "expires_in");
	if (expires_at - GetCurrentTimestamp() > INVITE_MAX_LIFE_US)
		ereport(ERROR, errcode(ERRCODE_INVALID_PARAMETER_VALUE),
				errmsg("expires_in must not be more than 30 days"),
				errhint("Create the invite shortly before you use it."));

	rp_invite_make(node, expires_at, text);
	rp_commit_wait_disable();
	result = PointerGetDatum(cstring_to_text(text));
	p2p_wipe(text, sizeof(text));
	return result;
}

/* Append sentences that say why the node is not ready. */
static void
ready_obstacles(RpNode *node, StringInfo out)
{
	LWLockAcquire(&node->lock, LW_SHARED);
	LWLockAcquire(&node->join->lock, LW_SHARED);
	appendStringInfo(out, "Its status is \"%s\".", rp_node_status_name(node->status));
	if (rp_status_copies(node->status) || node->status == RP_NODE_CATCHUP)
	{
		if (node->join->phase[0] != '\0')
			appendStringInfo(out, " The join is in phase \"%s\".", node->join->phase);
		if (node->join->waits_for[0] != '\0')
			appendStringInfo(out, " It waits for %s.", node->join->waits_for);
		if (node->join->last_error.message[0] != '\0')
			appendStringInfo(out, " Its last error: %s", node->join->last_error.message);
	}
	for (int kind = 0; kind < RP_WORKER_KINDS; kind++)
		if (node->workers[kind].last_error.message[0] != '\0')
			appendStringInfo(out, " Last error of the %s worker: %s", rp_worker_name(kind),
							 node->workers[kind].last_error.message);
	LWLockRelease(&node->join->lock);
	LWLockRelease(&node->lock);
}

/* Does rejoin() work in this database? If so, the database is briefly not a node. */
static bool
rejoin_runs(void)
{
	return rp_job_database(&rp_shared->rejoin->job) == MyDatabaseId;
}

/* Will the node soon join its group again? Not if the last attempt without a call has failed. */
static bool
rejoin_is_awaited(RpNode *node)
{
	bool has_failed;

	if (rejoin_runs())
		return true;
	if (node == NULL || !rp_auto_rejoin_is_due(node))
		return false;
	if (rp_is_successor(node))
		return true;
	LWLockAcquire(&node->join->lock, LW_SHARED);
	has_failed = node->join->last_error.message[0] != '\0';
	LWLockRelease(&node->join->lock);
	return !has_failed;
}

/* ERROR unless this database is recorded as a node and is not a clone of one. */
static void
node_row_required(void)
{
	if (!rejoin_runs() && !rp_node_is_recorded())
		ereport(ERROR, errcode(ERRCODE_OBJECT_NOT_IN_PREREQUISITE_STATE),
				errmsg("this database is not a node"),
				errhint("Call replp2p.create_group() or replp2p.join_group() first."));
}

/* Report a timeout, with its cause. node may be NULL: the launcher has no entry for it yet. */
static void
ready_timed_out(RpNode *node)
{
	StringInfoData why;

	initStringInfo(&why);
	if (node == NULL)
		appendStringInfoString(&why, "The launcher has not started it yet.");
	else
		ready_obstacles(node, &why);
	ereport(ERROR, errcode(ERRCODE_OBJECT_NOT_IN_PREREQUISITE_STATE),
			errmsg("this node did not become ready in time"), errdetail_internal("%s", why.data),
			errhint("The start continues in the background. Call replp2p.wait_for_ready() "
					"again, and see replp2p.stat_join, replp2p.preflight() and the server log."));
}

/* Is the node active? ERROR if it will never be, or has lost its state. */
static bool
node_is_ready(RpNode *node)
{
	RpNodeStatus status = node != NULL ? rp_node_status(node) : RP_NODE_NONE;
	const RpWriteRefusal *refusal =
		status == RP_NODE_ACTIVE ? rp_fault_refusal(rp_node_faults(node)) : NULL;

	if (status == RP_NODE_EVICTED)
	{
		ConditionVariableCancelSleep();
		ereport(ERROR, errcode(ERRCODE_OBJECT_NOT_IN_PREREQUISITE_STATE),
				errmsg("this node was evicted from its group"), errhint(RP_EVICTED_HINT));
	}
	if (status == RP_NODE_LEAVING || status == RP_NODE_GONE)
	{
		ConditionVariableCancelSleep();
		ereport(ERROR, errcode(ERRCODE_OBJECT_NOT_IN_PREREQUISITE_STATE),
				errmsg("this node is leaving its group"),
				errhint("Wait until replp2p.stat_members is empty. Then the database can "
						"create or join a group again."));
	}
	if (refusal != NULL)
	{
		ConditionVariableCancelSleep();
		rp_write_refuse(refusal);
	}
	return status == RP_NODE_ACTIVE;
}

/*
 * Start the next attempt to join now if the join worker is waiting for its time. Returns how many
 * attempts have been blocked so far, for join_unblocked_required.
 */
static uint32
join_retry(RpNode *node)
{
	uint32 nblocked;

	LWLockAcquire(&node->join->lock, LW_EXCLUSIVE);
	node->join->retry_wanted = true;
	nblocked = node->join->nblocked;
	LWLockRelease(&node->join->lock);
	rp_worker_wake(node, RP_WORKER_JOIN);
	return nblocked;
}

/*
 * ERROR if an attempt to join has been blocked since join_retry returned nblocked. Blocked means
 * that it failed with an error that lasts until somebody acts.
 */
static void
join_unblocked_required(RpNode *node, uint32 nblocked)
{
	char text[RP_ERROR_TEXT_SIZE];
	char hint[RP_ERROR_TEXT_SIZE];

	LWLockAcquire(&node->join->lock, LW_SHARED);
	strlcpy(text, node->join->last_error.message, sizeof(text));
	strlcpy(hint, node->join->last_error.hint, sizeof(hint));
	if (node->join->nblocked == nblocked)
		text[0] = '\0';
	LWLockRelease(&node->join->lock);
	if (text[0] == '\0')
		return;
	ConditionVariableCancelSleep();
	ereport(ERROR, errcode(ERRCODE_OBJECT_NOT_IN_PREREQUISITE_STATE),
			errmsg("the join cannot continue"), errdetail_internal("%s", text),
			hint[0] != '\0' ? errhint("%s", hint) : 0);
}

/* Wait until this node is active; ERROR at a monotonic time, or if that needs an operator. */
static void
ready_wait(int64 until_us)
{
	RpNode *node;
	RpNode *asked = NULL;
	uint32 nblocked = 0;

	for (;;)
	{
		node = rp_node_find(MyDatabaseId);
		if (rejoin_is_awaited(node))
			asked = NULL; /* the node will be another one */
		else if (node_is_ready(node))
			break;
		else if (node != NULL && asked == NULL)
			nblocked = join_retry(asked = node);
		else if (node != NULL)
			join_unblocked_required(node, nblocked);
		if (!rp_status_sleep(node, until_us))
			ready_timed_out(node);
	}
	ConditionVariableCancelSleep();
}

/* SQL: wait_for_ready(timeout interval): wait until this node is active. */
Datum
rp_wait_for_ready(PG_FUNCTION_ARGS)
{
	int64 until_us;

	rp_arg_required(fcinfo, 0, "timeout");
	until_us =
		rp_monotonic_us() + time_after(PG_GETARG_INTERVAL_P(0), "timeout") - GetCurrentTimestamp();
	/* creating the slot waits for every running transaction, and so for this one */
	if (TransactionIdIsValid(GetTopTransactionIdIfAny()))
		ereport(ERROR, errcode(ERRCODE_ACTIVE_SQL_TRANSACTION),
				errmsg("cannot execute replp2p.wait_for_ready() in a transaction that has written"),
				errhint("COMMIT first. The workers start after the commit, and wait until open "
						"transactions have ended."));
	node_row_required();

	ready_wait(until_us);
	PG_RETURN_VOID();
}

/*
 * Read and lock the row of local_node: the node's name (NAMEDATALEN bytes) and dsn (P2P_DSN_SIZE
 * bytes). Its status comes from shared memory.
 */
static void
self_read(char *name, char *dsn, RpNodeStatus *status, RpNode *node)
{
	RpCatalog catalog;

	rp_catalog_open(&catalog);
	if (rp_catalog_run("SELECT node_name, dsn FROM replp2p.local_node FOR UPDATE", SPI_OK_SELECT,
					   NULL, 0) != 1)
		ereport(ERROR, errcode(ERRCODE_DATA_CORRUPTED),
				errmsg("there is no row in replp2p.local_node"), errhint(RP_DAMAGED_ROW_HINT));
	rp_column_name(0, 1, name);
	rp_column_text(0, 2, dsn, P2P_DSN_SIZE);
	rp_catalog_close(&catalog);
	*status = rp_node_status(node);
}

/* Record that the node leaves. force: it does not wait for its peers. */
static void
leaving_mark(RpNode *node, bool force)
{
	RpArg args[] = {
		rp_arg_text(rp_node_status_name(RP_NODE_LEAVING)),
		rp_arg_bool(force),
	};

	rp_catalog_execute("UPDATE replp2p.local_node SET status = $1, force_leave = force_leave OR $2",
					   SPI_OK_UPDATE, args, lengthof(args));
	rp_members_changed(node);
}

/*
 * Say that the conflict handlers and column merges end with the group, if this is its last node.
 * They belong to the group, and a new one in this database begins without them.
 */
static void
handlers_end_notice(void)
{
	RpCatalog catalog;

	rp_catalog_open(&catalog);
	rp_catalog_run(
		"SELECT string_agg(command, E'\\n') FROM replp2p._handler_commands()"
		" WHERE NOT EXISTS (SELECT FROM replp2p.members WHERE slot > 0 AND status = 'admitted')"
		" HAVING count(*) > 0",
		SPI_OK_SELECT, NULL, 0);
	if (SPI_processed > 0)
		ereport(NOTICE,
				errmsg("the conflict handlers and column merges end with the group, because this "
					   "is its last node"),
				errdetail_internal("%s", TextDatumGetCString(rp_column(0, 1))),
				errhint("To set them again in a new group, run these commands there."));
	rp_catalog_close(&catalog);
}

/* ERROR while this node is the sponsor of a join: leaving would wait for the joining node. */
static void
joiner_absent_required(RpNode *node)
{
	char name[NAMEDATALEN];

	if (rp_join_is_served(node, name))
		ereport(ERROR, errcode(ERRCODE_OBJECT_NOT_IN_PREREQUISITE_STATE),
				errmsg("node \"%s\" is joining the group by this node", name),
				errhint("Call replp2p.leave_group() again when that node is active. With force "
						"=> true this node leaves at once, but that node must then join again "
						"by another one."));
}

/* ERROR if this node has replicas that the other nodes might lack. `more` ends the hint. */
static void
replicas_absent_required(const char *more)
{
	RpNodeView *view = rp_node_view();
	ListCell *cell;

	foreach(cell, view == NULL ? NIL : rp_placed_tables(view, false))
	{
		const RpPlacedTable *table = lfirst(cell);

		if (rp_replica_state(&table->placement, view->members[RP_SELF].m.name) != P2P_PLACE_NONE ||
			table->step == P2P_PLACE_DROP)
			ereport(ERROR, errcode(ERRCODE_OBJECT_NOT_IN_PREREQUISITE_STATE),
					errmsg("this node has a replica of table \"%s\", which is not on all nodes",
						   get_rel_name(table->relation)),
					errhint("Call replp2p.drain_node('%s'), and wait until replp2p.placements "
							"shows no replica on this node. %s",
							view->members[RP_SELF].m.name, more));
	}
}

/* Return whether what this node writes reaches no other member. */
static bool
is_cut_off(RpNode *node)
{
	const RpWriteRefusal *refusal = rp_write_refusal_now();

	return rp_node_faults(node) != 0 || (refusal != NULL && refusal->is_cut_off);
}

/* SQL: _is_cut_off() -> boolean. After a start, this waits until the workers know. */
Datum
rp_is_cut_off(PG_FUNCTION_ARGS)
{
	RpNode *node;

	(void) rp_write_refusal();
	node = rp_node_current();
	PG_RETURN_BOOL(node == NULL || is_cut_off(node));
}

/*
 * SQL: leave_group(force boolean): record that this node leaves its group.
 *
 * After the commit the gossip worker announces the departure in this node's stream as soon as that
 * is safe (membership/leave.c). With force, this transaction announces it.
 */
Datum
rp_leave_group(PG_FUNCTION_ARGS)
{
	bool force;
	char name[NAMEDATALEN];
	char dsn[P2P_DSN_SIZE];
	RpMembershipRow row;
	RpNodeStatus status;
	RpIdentity *me = rp_secret_alloc(sizeof(RpIdentity));
	RpNode *node;

	rp_arg_required(fcinfo, 0, "force");
	force = PG_GETARG_BOOL(0);
	rp_writable_required("replp2p.leave_group()");
	node = rp_node_required();
	self_read(name, dsn, &status, node);
	/* No member takes changes from an evicted node any more, so there is nothing to wait for. */
	force |= status == RP_NODE_EVICTED;

	if (status != RP_NODE_ACTIVE && !force)
		ereport(ERROR, errcode(ERRCODE_OBJECT_NOT_IN_PREREQUISITE_STATE),
				status == RP_NODE_LEAVING ? errmsg("this node is already leaving its group")
										  : errmsg("this node is not active yet"),
				errdetail("Its status is \"%s\".", rp_node_status_name(status)),
				errhint("Wait: see replp2p.stat_members and replp2p.stat_join. Leaving with "
						"force => true does not wait, but the other members may then miss the "
						"last changes of this node."));
	rp_follower_required(node, "replp2p.leave_group()");
	if (!force && rp_node_faults(node) == 0)
		rp_majority_without_required(node, RP_SELF);
	if (!force)
	{
		const RpWriteRefusal *refusal = rp_fault_refusal(rp_node_faults(node));

		/* it could never announce its departure, and rejoin() needs an active node */
		if (refusal != NULL)
			rp_write_refuse(refusal);
		joiner_absent_required(node);
		replicas_absent_required("With force => true this node leaves at once, but rows that no "
								 "other node has are then missing there.");
		dependent_absent_required(node);
	}
	/*
	 * A node that is not a full member yet has no stream in which it could announce its
	 * departure, and the stream of one that is cut off reaches nobody. A node that has lost its key
	 * file cannot sign the announcement.
	 */
	if (force && (status == RP_NODE_ACTIVE || status == RP_NODE_LEAVING) && !is_cut_off(node) &&
		!rp_membership_has_left() && rp_identity_exists(MyDatabaseId))
	{
		rp_identity_read(MyDatabaseId, me);
		self_describe(me, name, dsn, &row);
		row.change = RP_MEMBERSHIP_LEAVE;
		rp_numbers_hand_over(node, me);
		rp_membership_add(node, me, &row);
	}
	leaving_mark(node, force);
	handlers_end_notice();
	PG_RETURN_VOID();
}

/* ERROR unless all members can confirm a leave now. A leave cannot be taken back. */
static void
contacts_required(RpNode *node)
{
	int members;

	if (rp_majority_contacts(node, &members) < members)
		ereport(ERROR, errcode(ERRCODE_OBJECT_NOT_IN_PREREQUISITE_STATE),
				errmsg("cannot prepare an upgrade while a member is unreachable"),
				errhint("Start that member first. See replp2p.health()."));
}

/* ERROR unless this node could join again by one of the other members. */
static void
sponsor_required(void)
{
	RpCatalog catalog;

	rp_catalog_open(&catalog);
	if (strcmp(rp_possible_sponsors(), "{}") == 0)
		ereport(ERROR, errcode(ERRCODE_OBJECT_NOT_IN_PREREQUISITE_STATE),
				errmsg("cannot prepare an upgrade, because this node could not join again"),
				errdetail("No node joins by a spoke or a relay, and a spoke joins only by a hub."),
				errhint("First add a hub with tables."));
	rp_catalog_close(&catalog);
}

/*
 * SQL: prepare_upgrade(): leave the group in order, and keep what rejoin() needs. The database
 * refuses writes until it has joined again. It keeps its replicas of placed tables.
 */
Datum
rp_prepare_upgrade(PG_FUNCTION_ARGS)
{
	const char *function = "replp2p.prepare_upgrade()";
	const RpWriteRefusal *refusal;
	RpNode *node;

	rp_setup_required(function);
	if (rp_upgrade_is_prepared())
		PG_RETURN_VOID();
	node = rp_active_node_required(function);
	if ((refusal = rp_fault_refusal(rp_node_faults(node))) != NULL)
		rp_write_refuse(refusal);
	rp_follower_required(node, function);
	contacts_required(node);
	rp_majority_without_required(node, RP_SELF);
	joiner_absent_required(node);
	dependent_absent_required(node);
	/* the last node with tables comes back by restore_group() */
	if (!rp_node_is_spoke(node) &&
		rp_catalog_execute("SELECT FROM " RP_OTHERS_WITH_TABLES, SPI_OK_SELECT, NULL, 0) == 0)
		rp_restore_prepare();
	else
		sponsor_required();
	(void) rp_catalog_execute("INSERT INTO replp2p.rejoining"
							  " SELECT n.node_name, n.dsn, role, group_name, group_id, true"
							  " FROM replp2p.local_node n JOIN replp2p.members ON slot = 0",
							  SPI_OK_INSERT, NULL, 0);
	leaving_mark(node, false);
	PG_RETURN_VOID();
}

/*
 * Set the dsn by which this node alone connects to a peer, until the peer announces one itself.
 * This finds a peer again that has moved before it could announce its new dsn. The peer still has
 * to prove its key in the handshake.
 */
static void
peer_dsn_set(RpNode *node, int slot, const char *name, const char *dsn)
{
	RpArg args[] = {rp_arg_int4(slot), rp_arg_text(dsn)};
	RpDsnProbe probe = {0};

	rp_dsn_inspect(dsn, &probe);
	rp_dsn_require("dsn", &probe);
	if (rp_dsn_is_spoke(dsn))
		ereport(ERROR, errcode(ERRCODE_INVALID_PARAMETER_VALUE),
				errmsg("cannot choose the hubs of another node"),
				errhint("Call replp2p.set_node_dsn() on node \"%s\".", name));
	(void) rp_catalog_execute("UPDATE replp2p.members SET dsn = $2 WHERE slot = $1", SPI_OK_UPDATE,
							  args, lengthof(args));
	ereport(NOTICE, errmsg("only this node uses the new dsn of node \"%s\"", name),
			errdetail("The whole group uses a new dsn only after replp2p.set_node_dsn() is "
					  "called on that node itself."));
	rp_members_changed(node);
}

/* ERROR unless this node can be a spoke with this dsn. */
static void
spoke_possible_required(RpNode *node, const char *name, const char *dsn)
{
	RpCatalog catalog;
	const char *why;

	rp_catalog_open(&catalog);
	why = rp_hubs_judge(node, name, dsn, false);
	if (why != NULL)
		ereport(ERROR, errcode(ERRCODE_INVALID_PARAMETER_VALUE),
				errmsg("this node cannot be a spoke of these hubs"), errdetail_internal("%s", why),
				errhint("Name members that are no spokes: see replp2p.stat_members."));
	rp_catalog_close(&catalog);
	if (rp_node_is_spoke(node))
		return;
	rp_non_voter_required(node);
	dependent_absent_required(node);
	replicas_absent_required("A spoke cannot have replicas.");
}

/*
 * SQL: set_node_dsn(node_name name, dsn text): set the dsn by which all peers connect to this node;
 * or, if the name is a peer's, the dsn by which this node connects to that peer.
 */
Datum
rp_set_node_dsn(PG_FUNCTION_ARGS)
{
	const char *name = RP_ARG_NAME(0, "node_name");
	const char *dsn = RP_ARG_TEXT(1, "dsn");
	char own_name[NAMEDATALEN];
	char old_dsn[P2P_DSN_SIZE];
	RpMembershipRow row;
	RpNodeStatus status;
	RpCatalog catalog;
	RpIdentity *me = rp_secret_alloc(sizeof(RpIdentity));
	RpNode *node;
	int slot;

	if (!superuser())
		ereport(ERROR, errcode(ERRCODE_INSUFFICIENT_PRIVILEGE),
				errmsg("must be superuser to set the dsn of a node"),
				errdetail("Nodes and administrators send their passwords to that address."));
	rp_writable_required("replp2p.set_node_dsn()");
	node = rp_voting_node_required("replp2p.set_node_dsn()");
	slot = rp_member_required(node, name);
	if (slot != RP_SELF)
	{
		peer_dsn_set(node, slot, name, dsn);
		PG_RETURN_VOID();
	}
	self_read(own_name, old_dsn, &status, node);
	rp_dsn_require_own(dsn);
	if (rp_dsn_is_spoke(dsn))
		spoke_possible_required(node, own_name, dsn);

	rp_identity_read(MyDatabaseId, me);
	self_describe(me, own_name, dsn, &row);
	row.change = RP_MEMBERSHIP_DSN;
	rp_membership_add(node, me, &row);

	rp_catalog_open(&catalog);
	{
		RpArg args[] = {rp_arg_text(dsn)};

		rp_catalog_run("UPDATE replp2p.local_node SET dsn = $1", SPI_OK_UPDATE, args, 1);
	}
	rp_catalog_close(&catalog);
	PG_RETURN_VOID();
}
