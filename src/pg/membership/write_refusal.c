/*
 * write_refusal.c
 *	  Why clients cannot write to the replicated tables of this node.
 *
 * Writes are refused unless the node is known to be sound. They are also refused for these reasons:
 *
 *	  joining	The tables are not those of the group yet.
 *	  faults	The node cannot send its changes (node/status/faults.h). What clients write can be
 *				lost when the node joins the group again. replp2p.allow_lost_writes allows it.
 *	  upgrade	The database has gone through pg_upgrade, or has left the group in order to.
 *	  removed	The database has left a group that goes on. Clients may still have its address.
 *				replp2p.allow_lost_writes allows writes here, too.
 *	  role		The node is read-only, or a relay (replp2p.set_node_role).
 *	  leaving	The node announces that it leaves, or has done so (membership/leave.c). Other
 *				members ignore its later writes.
 *	  shutdown	The server shuts down, and no member would get the write before it has stopped
 *				(node/lifecycle/shutdown.c).
 *	  minority	The node has no contact with a majority of the members, and replp2p.minority_writes
 *				is reject.
 *	  leader	The group has a leader, and it is another node (node/progress/leadership.h).
 *
 * Writes of other nodes are applied in any case. Clients can read, and write to tables that are not
 * replicated.
 */
#include "postgres.h"

#include "access/xlog.h"
#include "libpq-fe.h"
#include "miscadmin.h"
#include "storage/lmgr.h"

#include "membership/evict.h"
#include "membership/majority.h"
#include "membership/start_check.h"
#include "membership/write_refusal.h"
#include "node/local_node.h"
#include "node/names.h"
#include "node/progress/leadership.h"
#include "node/progress/status_wait.h"
#include "node/status/faults.h"
#include "node/workers/worker.h"
#include "query/catalog.h"
#include "support/monotonic.h"
#include "support/settings.h"

/* How long a writer waits until the workers have checked the node after a start. */
#define START_TIMEOUT_US (10 * USECS_PER_SEC)

#define FAULT_HINT "Use another node. replp2p.health() says how this one comes back."

/*
 * The refusal for each fault. If the node has several faults, the first in this list is reported.
 */
static const struct
{
	RpFault fault;
	RpWriteRefusal refusal;
} of_faults[] = {
	{RP_FAULT_EVICTED,
	 {"this node does not accept writes, because it was evicted from its group",
	  "Other nodes would not get what is written here.", RP_EVICTED_HINT, true}},
	{RP_FAULT_RESTORED,
	 {"this node does not accept writes, because it was restored from an older backup",
	  "Other nodes have transactions of this node that it has lost. "
	  "They could not accept its new ones.",
	  FAULT_HINT, true}},
	{RP_FAULT_NO_KEY,
	 {"this node does not accept writes, because its key file is missing or outdated",
	  "It cannot send changes to the other nodes without the key.", FAULT_HINT, true}},
	{RP_FAULT_CLONE,
	 {"this node does not accept writes, because it may be a clone",
	  "Its files were copied or moved, its dsn leads to another server, or a second server runs as "
	  "this node. Other nodes would not get what is written here.",
	  FAULT_HINT, true}},
	{RP_FAULT_NO_SLOT,
	 {"this node does not accept writes, because it has lost its replication slot",
	  "New changes would not reach the other nodes.", FAULT_HINT, true}},
	{RP_FAULT_NO_LOG,
	 {"this node does not accept writes, because it has lost its change log, or the end of it",
	  "New changes would not reach the other nodes.", FAULT_HINT, true}},
	{RP_FAULT_UNGUARDED,
	 {"this node does not accept writes, because it was written to while it ran without replp2p",
	  "It must take back these changes, which the leader does not have.", FAULT_HINT, true}},
	{RP_FAULT_NO_CAPTURE,
	 {"this node does not accept writes, because it cannot read its changes from the WAL",
	  "New changes would not reach the other nodes.", FAULT_HINT, true}},
};

static const RpWriteRefusal of_start = {
	"this node does not accept writes, because it has not started",
	"Its workers have not checked its key, its replication slot and its change log.",
	"Use another node. If this continues, see replp2p.health() and the server log.", true};

static const RpWriteRefusal of_doubt = {
	"this node does not accept writes, because it may have been restored from an older backup",
	"Another node has more transactions of this node than its own change log.",
	"Use another node. If this continues, see replp2p.health().", true};

static const RpWriteRefusal of_autovacuum = {
	"this node does not accept writes of autovacuum, because it is the leader",
	"Autovacuum does not wait for a majority.",
	"Remove the write from the function of the index or of the statistics.", false};

static const RpWriteRefusal of_join = {
	"this node does not accept writes, because it is joining its group",
	"It gets the rows of the other nodes.",
	"Use another node, or wait with replp2p.wait_for_ready().", false};

static const RpWriteRefusal of_rejoin = {
	"this database does not accept writes, because replp2p.rejoin() has left the group, but has "
	"not joined it again",
	"Other nodes would not get what is written here.",
	"If this continues, call replp2p.rejoin() again. To use this database alone, run DROP "
	"EXTENSION replp2p.",
	true};

static const RpWriteRefusal of_upgrade = {
	"this database does not accept writes, because pg_upgrade has cut it off from its group",
	"Other nodes would not get what is written here.", RP_UPGRADE_HINT, true};

static const RpWriteRefusal of_prepared_upgrade = {
	"this database does not accept writes, because it has left its group for an upgrade",
	"Other nodes would not get what is written here.", RP_UPGRADE_HINT, true};

static const RpWriteRefusal of_removed = {
	"this database does not accept writes, because it was removed from its group",
	"The members would not get what is written here.",
	"Use a member. To use this database alone, call replp2p.create_group(), or run DROP EXTENSION "
	"replp2p. To prepare its schema for a join, run SET replp2p.replicate_ddl = off first.",
	true};

static const RpWriteRefusal of_read_only = {
	"this node does not accept writes, because it is read-only",
	"Its tables follow those of the other nodes.",
	"Use another node. SELECT replp2p.set_node_role(...) changes the role of a node.", false};

static const RpWriteRefusal of_relay = {
	"this node does not accept writes, because it is a relay",
	"It passes on the changes of other nodes, and has no replicated tables of its own.",
	"Use another node.", false};

static const RpWriteRefusal of_leaving = {
	"this node does not accept writes, because it is leaving its group",
	"Other nodes would not get what is written here.", "Use another node.", false};

static const RpWriteRefusal of_shutdown = {
	"this node does not accept writes, because its server is shutting down",
	"Other nodes would get what is written here only after its next start.", "Use another node.",
	true};

static const RpWriteRefusal of_minority = {
	"this node does not accept writes, because it has no contact with a majority of the members",
	"The other members may accept writes at the same time (replp2p.minority_writes).",
	"Use another node, or try again when the connections work. See replp2p.health().", false};

#define LEADER_HINT "Connect with the hosts of all nodes and target_session_attrs=read-write."

static const RpWriteRefusal of_follower = {
	"this node does not accept writes, because it is not the leader",
	"No node is known to lead now.", LEADER_HINT, false, true};

static const RpWriteRefusal of_former_leader = {
	"this node does not accept writes, because it has stopped leading its group",
	"It may have commits that the group has not chosen.", LEADER_HINT, true};

static const RpWriteRefusal of_rewind = {
	"this node does not accept writes, because it has stopped leading its group",
	"It takes back the commits that the group has not chosen.", LEADER_HINT, false};

static const RpWriteRefusal of_early_transaction = {
	"this transaction cannot write, because it began before this node became the leader",
	"It may have overlooked commits of other nodes.", "Run the transaction again.", false, true};

/* Our workers change only the lists of replicas, and may do so on any sound node. */
static const RpWriteRefusal *
leader_refusal(RpNode *node)
{
	RpElection election = rp_election(node);

	if (likely(election.state == P2P_ELECTION_FREE))
		return NULL;
	if (rp_must_hide_tables(node, election))
		return &of_former_leader;
	if (rp_in_worker && !rp_worker_is(RP_WORKER_FEED))
		return NULL;
	if (!p2p_election_leads(election.state))
		return &of_follower;
	if (MyBackendType == B_AUTOVAC_WORKER)
		return &of_autovacuum;
	return rp_xact_tenure == election.tenure || rp_xact_tenure == RP_NOT_BEGUN
			   ? NULL
			   : &of_early_transaction;
}

/* Return a sentence with the name and the address of the leader. */
static const char *
leader_describe(RpNode *node)
{
	int slot = node != NULL ? rp_leader_slot(node, rp_outcome(node)) : -1;
	StringInfo text = makeStringInfo();
	PQconninfoOption *options;

	if (slot <= RP_SELF)
		return of_follower.detail;
	LWLockAcquire(&node->lock, LW_SHARED);
	appendStringInfo(text, "The leader is node \"%s\":", node->members[slot].name);
	options = PQconninfoParse(node->members[slot].dsn, NULL);
	LWLockRelease(&node->lock);
	for (const PQconninfoOption *option = options; option != NULL && option->keyword != NULL;
		 option++)
	{
		if (option->val != NULL &&
			(strncmp(option->keyword, "host", 4) == 0 || strcmp(option->keyword, "port") == 0))
			appendStringInfo(text, " %s=%s", option->keyword, option->val);
	}
	PQconninfoFree(options);
	return psprintf("%s.", text->data);
}

const RpWriteRefusal *
rp_fault_refusal(uint32 faults)
{
	for (size_t i = 0; i < lengthof(of_faults) && faults != 0; i++)
	{
		if ((faults & of_faults[i].fault) != 0)
			return &of_faults[i].refusal;
	}
	return NULL;
}

/* Return whether reading one of our tables would wait. A client that connects must not wait. */
static bool
is_locked(const char *name)
{
	Oid table = rp_catalog_table(name);

	if (!OidIsValid(table))
		return false;
	if (!ConditionalLockRelationOid(table, AccessShareLock))
		return true;
	UnlockRelationOid(table, AccessShareLock);
	return false;
}

/*
 * Return the refusal of a database of which shared memory knows nothing. A new group needs no
 * check, because the nodes that join it copy what was written.
 */
static const RpWriteRefusal *
recorded_refusal(void)
{
	static RpStatement query = {
		"SELECT FROM replp2p.local_node WHERE system_identifier = $1 AND database_oid = $2"
		" AND status <> 'creating'",
		SPI_OK_SELECT};
	RpArg args[] = {rp_arg_int8((int64) GetSystemIdentifier()), rp_arg_oid(MyDatabaseId)};

	return rp_catalog_has_row("local_node") &&
				   rp_statement_execute(&query, args, lengthof(args)) > 0
			   ? &of_start
			   : NULL;
}

/* Return the refusal of a database that is between two memberships, or NULL. */
static const RpWriteRefusal *
absence_refusal(RpNodeStatus status)
{
	if (status == RP_NODE_ACTIVE)
		return NULL;
	if (is_locked("local_node") || is_locked("rejoining") || is_locked("removed_node"))
		return &of_start;
	/* leave.c lets open transactions finish */
	if (rp_upgrade_is_prepared())
		return status != RP_NODE_LEAVING ? &of_prepared_upgrade : NULL;
	if (rp_catalog_has_row("rejoining"))
		return &of_rejoin;
	if (rp_local_node_is_removed())
		return rp_allow_lost_writes ? NULL : &of_removed;
	return rp_local_node_is_upgraded() ? &of_upgrade : NULL;
}

/* Return why a write here might not reach the group, or NULL. node may be NULL. */
static const RpWriteRefusal *
loss_refusal(RpNode *node, RpNodeStatus status)
{
	uint32 faults;

	if (status == RP_NODE_GONE || status == RP_NODE_CREATING)
		return NULL;
	if (status == RP_NODE_NONE && recorded_refusal() == NULL)
		return NULL;
	if (node == NULL)
		return &of_start;
	if ((faults = rp_node_faults(node)) != 0)
		return rp_fault_refusal(faults);
	if (pg_atomic_read_u32(&node->leaves) != 0)
		return &of_leaving;
	return pg_atomic_read_u32(&node->checked_by) != 0 ? NULL : &of_start;
}

const RpWriteRefusal *
rp_write_refusal_now(void)
{
	RpNode *node = rp_node_current();
	RpNodeStatus status = node != NULL ? ((volatile RpNode *) node)->status : RP_NODE_NONE;
	const RpWriteRefusal *loss;

	if (status == RP_NODE_JOINING || status == RP_NODE_CATCHUP)
		return &of_join;
	if ((loss = absence_refusal(status)) != NULL)
		return loss;
	loss = loss_refusal(node, status);
	if (loss != NULL && (!rp_allow_lost_writes || node == NULL))
		return loss;
	if (loss != NULL)
		rp_lost_writes_note(node);
	if (status == RP_NODE_REWINDING)
		return &of_rewind;
	if (status != RP_NODE_ACTIVE && status != RP_NODE_LEAVING)
		return NULL;
	if (pg_atomic_read_u32(&node->own_role) != 1 + RP_ROLE_PEER)
		return rp_node_is_relay(node) ? &of_relay : &of_read_only;
	if (pg_atomic_read_u32(&node->stops_sending) != 0)
		return &of_shutdown;
	if (rp_minority_writes == RP_MINORITY_WRITES_REJECT && !rp_majority_is_reachable(node))
		return &of_minority;
	return leader_refusal(node);
}

const RpWriteRefusal *
rp_write_refusal_once_started(void)
{
	const RpWriteRefusal *refusal = rp_write_refusal_now();
	int64 until_us;

	if (refusal != &of_start || RecoveryInProgress())
		return refusal;
	until_us = rp_monotonic_us() + START_TIMEOUT_US;
	while (refusal == &of_start && rp_status_sleep(rp_node_current(), until_us))
		refusal = rp_write_refusal_now();
	ConditionVariableCancelSleep();
	return refusal;
}

bool
rp_writer_must_wait(void)
{
	return rp_confirmation_is_due(rp_node_current()) && !rp_in_worker && !rp_allow_lost_writes;
}

const RpWriteRefusal *
rp_write_refusal(void)
{
	const RpWriteRefusal *refusal = rp_write_refusal_once_started();

	/* a follower has tables that are writable anywhere */
	if ((refusal != NULL && !refusal->is_follower) || !rp_writer_must_wait())
		return refusal;
	return rp_start_check_await(rp_monotonic_us() + START_TIMEOUT_US) ? rp_write_refusal_now()
																	  : &of_doubt;
}

void
rp_write_refuse_if_unready(void)
{
	const RpWriteRefusal *refusal = rp_write_refusal();

	if (refusal == &of_start || refusal == &of_doubt || refusal == &of_join ||
		refusal == &of_rejoin)
		rp_write_refuse(refusal);
}

void
rp_write_refuse_if_outside(void)
{
	const RpWriteRefusal *refusal = rp_write_refusal_now();

	if (refusal == &of_upgrade || refusal == &of_prepared_upgrade || refusal == &of_removed)
		rp_write_refuse(refusal);
}

/* The SQLSTATE is that of a standby. Drivers and pools that look for a writable server know it. */
void
rp_write_refuse(const RpWriteRefusal *refusal)
{
	const char *detail =
		refusal == &of_follower ? leader_describe(rp_node_current()) : refusal->detail;

	ereport(ERROR, errcode(ERRCODE_READ_ONLY_SQL_TRANSACTION),
			errmsg_internal("%s", refusal->message), errdetail_internal("%s", detail),
			errhint("%s", refusal->hint));
}

void
rp_write_require(void)
{
	const RpWriteRefusal *refusal = rp_write_refusal();

	if (refusal != NULL)
		rp_write_refuse(refusal);
}
