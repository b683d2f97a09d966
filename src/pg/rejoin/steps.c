/*
 * steps.c
 *	  The steps of rejoin() and restore_group(), which a worker executes.
 *
 * A node that has lost its state cannot continue as the member that it was (node/status/faults.h).
 * So it leaves the group by force, and joins it as a new member of the same name, which copies only
 * what is different (join/differences/differences.c):
 *
 *	  1  Get an invite (ask.c), unless the user has given one. Ask its sponsor whether it would
 *		 admit this database.
 *	  2  Stop apply, and leave by force. The same transaction stores what step 4 needs in
 *		 replp2p.rejoining, and what the tables contain (transfer/former.c).
 *	  3  Wait until the slot and the files of the former node are removed.
 *	  4  Call join_group(), which deletes the row in replp2p.rejoining.
 *
 * An error before step 2 changes nothing here. If the server is stopped after step 1, the launcher
 * starts the worker again (node/lifecycle/launcher.c). The invite is in a file until then. After
 * step 2, the next call of rejoin() continues, too. Clients cannot write while there is a row in
 * replp2p.rejoining (membership/write_refusal.c).
 *
 * A copy of a member can become a further node, with a name of its own. That member stays, and
 * sends its writes itself. So nobody is evicted.
 *
 * After pg_upgrade there is no key with which to ask for an invite, and no worker that could remove
 * the node. prepare_upgrade() replaces step 2 by a leave in order.
 *
 * restore_group() needs no invite, and creates the group again in step 4 (restore.c).
 *
 * A node that only has void commits takes none of these steps. It begins a rewind
 * (join/rewind/rewind.c).
 */
#include "postgres.h"

#include "access/xact.h"
#include "miscadmin.h"
#include "utils/memutils.h"
#include "utils/snapmgr.h"

#include "join/rewind/rewind.h"
#include "join/worker/join_group.h"
#include "link/dsn.h"
#include "link/linkage.h"
#include "log/changelog.h"
#include "membership/members.h"
#include "membership/setup.h"
#include "membership/write_refusal.h"
#include "node/lifecycle/blockers.h"
#include "node/lifecycle/standby.h"
#include "node/local_node.h"
#include "node/names.h"
#include "node/progress/leadership.h"
#include "node/status/faults.h"
#include "node/workers/worker.h"
#include "placement/restored.h"
#include "query/catalog.h"
#include "rejoin/ask.h"
#include "rejoin/restore.h"
#include "rejoin/steps.h"
#include "rights/actor.h"
#include "sequences/divide.h"
#include "support/crashpoint.h"
#include "support/monotonic.h"
#include "support/small_file.h"
#include "support/wait.h"
#include "transfer/former.h"

#define SWEEP_TIMEOUT_MS 120000
#define EVICTION_TIMEOUT_US (30 * USECS_PER_SEC)
#define LOOK_MS 50

/* What the worker needs to join again. */
typedef struct Rejoin
{
	RpRejoinRequest request;
	RpNode *node; /* unless it has left, or is upgraded */
	char name[NAMEDATALEN];
	char role[RP_ROLE_NAME_SIZE];
	P2pId group;
	bool has_left;
	bool is_upgraded; /* without prepare_upgrade() */
	bool is_further;  /* it gets another name than the member has */
	bool is_restored; /* the invite is one of a restored group */
} Rejoin;

/* Memory of the worker, which outlives a transaction. */
static MemoryContext outside;

static void
transaction_begin(void)
{
	StartTransactionCommand();
	PushActiveSnapshot(GetTransactionSnapshot());
	MemoryContextSwitchTo(outside);
}

static void
transaction_end(void)
{
	PopActiveSnapshot();
	CommitTransactionCommand();
	MemoryContextSwitchTo(outside);
}

/*
 * Read the name, dsn and role of the node, or what an earlier call has stored. Returns false if
 * there is nothing.
 */
static bool
node_read(Rejoin *rejoin)
{
	RpCatalog catalog;
	bool found;

	if (!OidIsValid(rp_catalog_table("rejoining")))
		return false; /* the extension was dropped */
	rejoin->is_upgraded = rp_local_node_is_upgraded();
	rejoin->has_left = rp_catalog_has_row("rejoining") && !rejoin->is_upgraded;
	rp_catalog_open(&catalog);
	found = rp_catalog_run("SELECT node_name, dsn, role, group_id FROM replp2p.rejoining"
						   " UNION ALL SELECT n.node_name, n.dsn, m.role, n.group_id"
						   " FROM replp2p.local_node n JOIN replp2p.members m ON slot = 0",
						   SPI_OK_SELECT, NULL, 0) > 0;
	if (found)
	{
		rp_column_name(0, 1, rejoin->name);
		if (rejoin->request.dsn[0] == '\0')
			rp_column_text(0, 2, rejoin->request.dsn, sizeof(rejoin->request.dsn));
		rp_column_text(0, 3, rejoin->role, sizeof(rejoin->role));
		rp_column_bytes(0, 4, &rejoin->group, P2P_ID_SIZE);
	}
	rp_catalog_close(&catalog);
	return found && (rejoin->has_left || rejoin->is_upgraded || rejoin->node != NULL);
}

/* Take the name and the role that the request has. */
static void
request_take(Rejoin *rejoin)
{
	RpRejoinRequest *request = &rejoin->request;

	rejoin->is_further = request->name[0] != '\0' && strcmp(request->name, rejoin->name) != 0;
	if (rejoin->is_further)
		strlcpy(rejoin->name, request->name, sizeof(rejoin->name));
	if (request->role[0] == '\0')
		return;
	if ((rp_role_required(request->role) == RP_ROLE_RELAY) !=
		(rp_role_required(rejoin->role) == RP_ROLE_RELAY))
		ereport(ERROR, errcode(ERRCODE_INVALID_PARAMETER_VALUE),
				errmsg("a node with the role %s cannot join again with the role %s", rejoin->role,
					   request->role),
				errhint("Only a relay has no tables. Let an empty database join instead."));
	strlcpy(rejoin->role, request->role, sizeof(rejoin->role));
}

/* Return whether the database still runs as the member that it was, or tries to. */
static bool
has_workers(const Rejoin *rejoin)
{
	return !rejoin->has_left && !rejoin->is_upgraded;
}

/* Return whether void commits are all that is wrong with the node. */
static bool
has_void_commits(RpNode *node)
{
	return rp_election(node).state == P2P_ELECTION_VOID && !node->leadership->is_damaged &&
		   rp_node_faults(node) == 0;
}

/* Return whether the node cannot go on as it is. With a damaged log, capture does not start. */
static bool
has_lost_state(RpNode *node)
{
	P2pOrigin self;

	LWLockAcquire(&node->lock, LW_SHARED);
	self = node->members[RP_SELF].origin;
	LWLockRelease(&node->lock);
	return rp_node_faults(node) != 0 || node->leadership->is_damaged ||
		   rp_log_is_suspect(node->dboid, &self);
}

/* ERROR if a node that was no standby loses its state again and again. */
static void
repetition_refuse(const Rejoin *rejoin)
{
	RpArg args[] = {rp_arg_name(rejoin->name)};
	const char *evicted = rp_catalog_text(
		"SELECT coalesce(max(made_at)::text, '') FROM replp2p.membership"
		" WHERE change = 'e' AND node_name = $1 AND made_at > now() - interval '1 day'",
		args, lengthof(args));

	if (evicted[0] != '\0')
		ereport(ERROR, errcode(ERRCODE_OBJECT_NOT_IN_PREREQUISITE_STATE),
				errmsg("this node was evicted at %s, has joined again since, and does that without "
					   "a call only a day later",
					   evicted),
				errhint("Find out why it has lost its state again. Then call replp2p.rejoin()."));
}

static RpAsking *
asking_begin(const Rejoin *rejoin)
{
	RpAsking *asking;

	transaction_begin();
	if (rejoin->request.is_automatic && !rp_was_standby(rejoin->node))
		repetition_refuse(rejoin);
	asking = rp_asking_begin(rejoin->node, rejoin->request.dsn, rejoin->request.is_automatic);
	transaction_end();
	return asking;
}

/*
 * Return whether a member has answered that this node was evicted. If so, wait until the gossip
 * worker has got the signed proof. A node that is still joining gets none, and has nothing to lose.
 */
static bool
eviction_await(RpNode *node, const RpAsking *asking)
{
	int64 until_us = rp_monotonic_us() + EVICTION_TIMEOUT_US;

	if (!rp_asking_is_evicted(asking))
		return false;
	while (!has_lost_state(node) && rp_node_status(node) != RP_NODE_JOINING)
	{
		if (rp_monotonic_us() >= until_us)
			ereport(ERROR, errcode(ERRCODE_OBJECT_NOT_IN_PREREQUISITE_STATE),
					errmsg("a member says that this node was evicted, but no proof has arrived"),
					errhint("See replp2p.health(). Then call replp2p.rejoin() again."));
		rp_pause(LOOK_MS, RP_WAIT_RETRY);
	}
	return true;
}

/* Return whether the node only has to take back void commits, and can stay the member that it is.
 */
static bool
must_rewind(const Rejoin *rejoin)
{
	const RpRejoinRequest *request = &rejoin->request;

	return has_workers(rejoin) && !rejoin->is_further && !request->restores &&
		   request->invite[0] == '\0' && has_void_commits(rejoin->node) &&
		   (request->is_automatic || rp_asking_restored(asking_begin(rejoin)) == NULL);
}

/* ERROR unless the node has lost its state or its sponsor, or its group was restored without it. */
static void
need_required(const Rejoin *rejoin)
{
	bool is_lost = has_lost_state(rejoin->node) ||
				   (rejoin->request.restores && has_void_commits(rejoin->node));
	RpAsking *asking = is_lost && !rejoin->request.restores ? NULL : asking_begin(rejoin);
	const char *restored = asking != NULL ? rp_asking_restored(asking) : NULL;

	if (rejoin->request.restores && restored != NULL)
		ereport(ERROR, errcode(ERRCODE_OBJECT_NOT_IN_PREREQUISITE_STATE),
				errmsg("the group was already restored on node \"%s\"", restored),
				errhint("Call replp2p.rejoin() here."));
	if (!is_lost && restored == NULL && !rp_asking_sponsor_is_silent(asking) &&
		!eviction_await(rejoin->node, asking))
		ereport(ERROR, errcode(ERRCODE_OBJECT_NOT_IN_PREREQUISITE_STATE),
				errmsg("there is nothing to do: this node has not lost its state"),
				errhint("See replp2p.health(). To make the rows of a table equal, call "
						"replp2p.repair()."));
	if (rejoin->request.restores && rp_asking_intact_member(asking) != NULL)
		ereport(ERROR, errcode(ERRCODE_OBJECT_NOT_IN_PREREQUISITE_STATE),
				errmsg("cannot restore the group while it still runs on node \"%s\"",
					   rp_asking_intact_member(asking)),
				errhint("To bring back only this node, call replp2p.rejoin(). To take the whole "
						"group back in time, first stop all nodes that are not restored."));
}

/*
 * Read the invite of an earlier attempt. If its sponsor has been replaced, the eviction of this
 * node may be lost with it. So step 1 then asks the members again.
 */
static void
invite_resume(Rejoin *rejoin)
{
	char *invite = rejoin->request.invite;

	if (rp_file_read(InvalidOid, rp_invite_file(), invite, P2P_INVITE_TEXT_SIZE - 1) > 0 &&
		!rp_invite_redirect(invite, rejoin->name, rejoin->request.dsn) && !rejoin->has_left)
		invite[0] = '\0';
}

/* ERROR if the database has no invite, and cannot ask the members for one. */
static void
invite_required(Rejoin *rejoin)
{
	const char *invite = rejoin->request.invite;

	if (invite[0] == '\0' && !rejoin->is_further)
		invite_resume(rejoin);
	if (invite[0] != '\0' || rejoin->request.restores ||
		(has_workers(rejoin) && !rejoin->is_further))
		return;
	ereport(ERROR, errcode(ERRCODE_OBJECT_NOT_IN_PREREQUISITE_STATE),
			rejoin->has_left
				? errmsg("this node has left its group, and needs an invite to join again")
				: errmsg("this database needs an invite to join the group"),
			errhint("Call replp2p.create_invite() on another member, and give the invite to "
					"replp2p.rejoin()."));
}

/* Step 1. */
static void
invite_get(Rejoin *rejoin)
{
	char *invite = rejoin->request.invite;

	if (invite[0] == '\0')
		rejoin->is_restored = rp_asking_invite(asking_begin(rejoin), invite);
	transaction_begin();
	PG_TRY();
	{
		rp_invite_required(invite, &rejoin->group, rejoin->name, rejoin->request.dsn,
						   rp_role_required(rejoin->role));
	}
	PG_CATCH();
	{
		/* the next call needs a new invite, unless the member was merely unreachable */
		if (ERRCODE_TO_CATEGORY(geterrcode()) != ERRCODE_CONNECTION_EXCEPTION)
			rp_file_remove(InvalidOid, rp_invite_file());
		PG_RE_THROW();
	}
	PG_END_TRY();
	transaction_end();
	/* the file does not tell the new name, and an upgraded database needs its operator anyway */
	if (!rejoin->is_further && !rejoin->is_upgraded)
		rp_file_write(InvalidOid, rp_invite_file(), invite, strlen(invite));
	RP_CRASH_POINT("rejoin_has_invite");
}

/* Store what step 4 and the join need. node is NULL after pg_upgrade. In a transaction. */
static void
node_remember(const Rejoin *rejoin, RpNode *node)
{
	RpArg args[] = {rp_arg_name(rejoin->name), rp_arg_text(rejoin->request.dsn),
					rp_arg_text(rejoin->role)};

	ForceSyncCommit();
	(void) rp_catalog_execute("DELETE FROM replp2p.rejoining", SPI_OK_DELETE, NULL, 0);
	(void) rp_catalog_execute(
		"INSERT INTO replp2p.rejoining"
		" SELECT $1, $2, $3, group_name, group_id, false FROM replp2p.local_node",
		SPI_OK_INSERT, args, lengthof(args));
	if (rejoin->request.restores)
		rp_restore_prepare();
	else
		rp_former_record(node, rejoin->request.discards, !rejoin->is_restored);
}

/* Step 2. The node is evicted or replaced by now, so apply need not start again after an error. */
static void
group_leave(const Rejoin *rejoin)
{
	rp_worker_stop(rejoin->node, RP_WORKER_APPLY);
	transaction_begin();
	node_remember(rejoin, rejoin->node);
	if (p2p_election_hides(rp_election(rejoin->node).state))
		rp_former_hide();
	(void) rp_catalog_execute("SELECT replp2p.leave_group(force => true)", SPI_OK_SELECT, NULL, 0);
	transaction_end();
	rp_worker_retry_now(rejoin->node, RP_WORKER_GOSSIP);
	RP_CRASH_POINT("rejoin_has_left");
}

/* Step 2 after pg_upgrade. The node has an entry if somebody has copied its files. */
static void
upgraded_node_remove(const Rejoin *rejoin)
{
	RpNode *node;

	transaction_begin();
	node_remember(rejoin, NULL);
	transaction_end();
	rp_node_remove(NULL, rp_sequences_restore);
	MemoryContextSwitchTo(outside);
	if ((node = rp_node_current()) != NULL)
		rp_worker_retry_now(node, RP_WORKER_GOSSIP);
}

/* Step 4. */
static void
group_join(const Rejoin *rejoin)
{
	RpArg args[] = {rp_arg_name(rejoin->name), rp_arg_text(rejoin->request.dsn),
					rp_arg_text(rejoin->request.invite), rp_arg_text(rejoin->role)};

	transaction_begin();
	ForceSyncCommit();
	if (rejoin->request.restores)
		rp_restore_create(rejoin->name, rejoin->request.dsn);
	else
		(void) rp_catalog_execute("SELECT replp2p.join_group($1, $2, $3, $4,"
								  " CASE $4 WHEN 'relay' THEN 'everything' ELSE 'differences' END)",
								  SPI_OK_SELECT, args, lengthof(args));
	transaction_end();
	rp_file_remove(InvalidOid, rp_invite_file());
}

/* The handlers and merges of a restored group must be in force before a second node writes. */
static void
settings_restore(void)
{
	RpNode *node;

	while ((node = rp_node_current()) != NULL && rp_node_faults(node) == 0 &&
		   rp_node_status(node) != RP_NODE_ACTIVE)
		rp_pause(LOOK_MS, RP_WAIT_RETRY);
	if (node != NULL)
		rp_restored_upkeep(node);
}

void
rp_rejoin_worker_open(Datum dboid, const char *name)
{
	rp_worker_open_alone(DatumGetObjectId(dboid), name);
	rp_owners_limit();
	MemoryContextSwitchTo(
		AllocSetContextCreate(TopMemoryContext, "replp2p rejoin", ALLOCSET_DEFAULT_SIZES));
}

void
rp_rejoin_run(const RpRejoinRequest *request)
{
	Rejoin *rejoin = rp_secret_alloc(sizeof(Rejoin));
	bool found;

	outside = CurrentMemoryContext;
	rejoin->request = *request;
	rp_blockers_rejoin_begin();
	transaction_begin();
	(void) rp_write_refusal(); /* waits until the workers have checked the node */
	rejoin->node = rp_node_find(MyDatabaseId);
	found = node_read(rejoin);
	transaction_end();
	if (found)
		request_take(rejoin);
	if (found && must_rewind(rejoin))
	{
		if (rp_node_status(rejoin->node) == RP_NODE_ACTIVE)
			rp_rewind_begin(rejoin->node);
		return;
	}
	if (!found || (request->is_automatic && has_workers(rejoin) && !has_lost_state(rejoin->node)))
	{
		rp_file_remove(InvalidOid, rp_invite_file());
		if (found)
			return;
		ereport(ERROR, errcode(ERRCODE_OBJECT_NOT_IN_PREREQUISITE_STATE),
				errmsg("this database is not a node"),
				errhint("Call replp2p.join_group(), with copy => 'differences' if it has the "
						"tables of the group."));
	}
	if (request->restores && rp_dsn_is_spoke(rejoin->request.dsn))
		ereport(ERROR, errcode(ERRCODE_OBJECT_NOT_IN_PREREQUISITE_STATE),
				errmsg("a spoke cannot restore the group"),
				errhint(
					"Call replp2p.restore_group() on a hub. Or give it a dsn without the keyword "
					"hubs, by which the other nodes reach this one."));
	invite_required(rejoin);
	if (has_workers(rejoin))
		need_required(rejoin);
	rp_dsn_require_own(rejoin->request.dsn);
	if (!rejoin->has_left && !request->restores)
		invite_get(rejoin);
	if (has_workers(rejoin))
		group_leave(rejoin);
	else if (rejoin->is_upgraded)
		upgraded_node_remove(rejoin);
	rp_former_node_absent_required(SWEEP_TIMEOUT_MS); /* step 3 */
	group_join(rejoin);
	if (request->restores)
		settings_restore();
}

bool
rp_rejoin_is_begun(void)
{
	char byte;

	return rp_file_read(InvalidOid, rp_invite_file(), &byte, 1) >= 0;
}
