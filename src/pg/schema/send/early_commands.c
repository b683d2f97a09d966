/*
 * early_commands.c
 *	  Fails a transaction whose schema change is neither sent nor copied.
 *
 * A command that begins before its node is active is not sent, because the nodes that join copy its
 * result. That is true only if it commits before the first of them is admitted.
 *
 * create_group() waits for the transactions that have an ID. So no check is needed before shared
 * memory knows the node.
 */
#include "postgres.h"

#include "node/local_node.h"
#include "node/shmem.h"
#include "query/catalog.h"
#include "schema/send/early_commands.h"
#include "support/own_lock.h"

static bool has_early = false; /* the current transaction */

void
rp_early_command_note(void)
{
	has_early = true;
}

static bool
is_alone(void)
{
	return rp_catalog_execute("SELECT FROM replp2p.members WHERE slot > 0", SPI_OK_SELECT, NULL,
							  0) == 0;
}

/* A client can keep the lock by not reading an error. So a node with peers never waits for it. */
void
rp_early_commands_await(void)
{
	if (is_alone())
		rp_own_lock(RP_LOCK_FIRST_PEER, RP_EXCLUSIVE);
}

void
rp_early_commands_xact_event(XactEvent event)
{
	bool is_due = has_early && TransactionIdIsValid(GetTopTransactionIdIfAny()) &&
				  (event == XACT_EVENT_PRE_COMMIT || event == XACT_EVENT_PRE_PREPARE);
	RpNode *node = is_due ? rp_node_current() : NULL;

	has_early = false;
	if (node == NULL || rp_node_status(node) == RP_NODE_NONE || !rp_local_node_exists())
		return;
	rp_own_lock(RP_LOCK_FIRST_PEER, RP_SHARED);
	if (event == XACT_EVENT_PRE_PREPARE || !is_alone())
		ereport(
			ERROR, errcode(ERRCODE_T_R_SERIALIZATION_FAILURE),
			errmsg(
				"a schema change of this transaction began before this database was in its group"),
			errdetail("Other nodes would not get it."),
			errhint("Wait with replp2p.wait_for_ready(), and run the transaction again. After "
					"CREATE INDEX CONCURRENTLY, first drop the invalid index."));
}
