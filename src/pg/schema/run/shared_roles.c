/*
 * shared_roles.c
 *	  Lets one node run a command about roles for all nodes of its server.
 *
 * A node that is ahead of that one fails for a missing role or right, and retries. A node that is
 * behind would never get back what the command takes away. So the command waits until the other
 * nodes have applied all earlier transactions.
 *
 * They can still have to run the earlier commands of its own transaction, such as REASSIGN OWNED.
 * DROP ROLE then only disables the role (roles/dropped_roles.c), and the last node drops it.
 *
 * Called by receive.c.
 */
#include "postgres.h"

#include "utils/timestamp.h"

#include "membership/adopted_roles.h"
#include "node/progress/progress.h"
#include "schema/roles/dropped_roles.h"
#include "schema/run/shared_roles.h"
#include "support/monotonic.h"
#include "support/wait.h"

/* How long apply waits for another node before it reports that, and how often it looks. */
#define TIMEOUT_US USECS_PER_SEC
#define LOOK_MS 10

static void node_await(RpNode *other, const RpApplyTransaction *txn);
static bool has_applied(RpNode *other, const P2pOrigin *origin, uint64 seq);

bool
rp_shared_roles_take(const RpApplyTransaction *txn, const RpSchemaEntry *entry)
{
	Node *statement = entry->raw->stmt;
	ListCell *cell;

	if (!rp_roles_are_our_task(txn->node, &entry->author))
	{
		if (IsA(statement, DropRoleStmt))
			rp_dropped_roles_retry((DropRoleStmt *) statement);
		return false;
	}
	foreach(cell, rp_nodes_beside(txn->node))
	{
		if (!IsA(statement, CreateRoleStmt) && rp_node_status(lfirst(cell)) == RP_NODE_ACTIVE &&
			!rp_node_is_relay(lfirst(cell)))
			node_await(lfirst(cell), txn);
	}
	return true;
}

/* Return whether another node has applied all that a transaction has seen. */
static bool
has_caught_up(RpNode *other, const RpApplyTransaction *txn)
{
	for (uint32 i = 0; i < txn->deps->count; i++)
	{
		if (!has_applied(other, &txn->deps->entries[i].origin, txn->deps->entries[i].seq))
			return false;
	}
	return has_applied(other, &txn->version.dot.origin, txn->version.dot.seq - 1);
}

static void
node_await(RpNode *other, const RpApplyTransaction *txn)
{
	int64 deadline_us = rp_monotonic_us() + TIMEOUT_US;

	while (!has_caught_up(other, txn))
	{
		if (rp_monotonic_us() >= deadline_us)
			ereport(ERROR, errcode(ERRCODE_OBJECT_NOT_IN_PREREQUISITE_STATE),
					errmsg("a command about roles waits for node \"%s\" on this server",
						   other->members[RP_SELF].name),
					errdetail("That node shares the roles, and has not applied all earlier "
							  "changes."),
					errhint("Replication continues automatically when it has."));
		rp_pause(LOOK_MS, RP_WAIT_APPLIED);
	}
}

/* A node has its own transactions, and needs none of an origin for which it has no slot. */
static bool
has_applied(RpNode *other, const P2pOrigin *origin, uint64 seq)
{
	int slot = rp_member_by_origin(other, origin);

	return slot <= RP_SELF || rp_origin_progress(other, slot).applied_seq >= seq;
}
