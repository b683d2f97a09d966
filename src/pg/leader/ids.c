/*
 * ids.c
 *	  Lets only the clients of the leader draw from its sequences (sequences/led.c).
 *
 * nextval() has no hook. So another node finds the call by its lock, and raises the error at the
 * end of the query, or else before the commit. The value does no harm, because a node takes the
 * bound of the sequence before its clients may draw again.
 *
 * A client can draw by SELECT, and write the value in another transaction, as Hibernate's pools do.
 * The first one may never commit. So it lists its sequence, and the next commit sends the bound.
 *
 * The sessions of the last leader continue when the leader is switched off. Until its sequences are
 * divided, they may use the values up to the bounds.
 *
 * Called by hooks.c and commit.c.
 */
#include "postgres.h"

#include "storage/lmgr.h"
#include "utils/fmgroids.h"
#include "utils/inval.h"
#include "utils/lsyscache.h"

#include "leader/ids.h"
#include "leader/statement.h"
#include "membership/discard.h"
#include "membership/write_refusal.h"
#include "node/workers/worker.h"
#include "query/catalog.h"
#include "rights/actor.h"
#include "schema/command.h"
#include "schema/send/outgoing.h"
#include "sequences/bounds.h"
#include "sequences/created.h"
#include "sequences/led.h"
#include "support/scratch.h"
#include "support/wait.h"

#define LOOK_MS 10

/* What this transaction has done. */
static bool calls_nextval = false;
static bool query_draws = false;  /* since the end of the last query */
static bool reads_states = false; /* as pg_sequences does, with the same lock */
static bool needs_tenure = false;

/* Return whether the workers are about to change the sequences. */
static bool
is_switching(RpNode *node)
{
	uint64 until_us = pg_atomic_read_u64(&node->leadership->ids_until_us);

	if (likely(until_us == 0) || rp_monotonic_us() >= (int64) until_us)
		return false;
	if (rp_election(node).state != P2P_ELECTION_FREE)
		return rp_election(node).state == P2P_ELECTION_LEADING;
	AcceptInvalidationMessages();
	return rp_led_exist();
}

void
rp_ids_await(void)
{
	RpNode *node = rp_in_worker || rp_owner_is_catalog() ? NULL : rp_client_node();

	/* the workers would wait for this transaction */
	if (node == NULL || !is_switching(node) || rp_sequences_used() != NIL ||
		rp_outgoing_count() > 0)
		return;
	while (is_switching(node))
		rp_pause(LOOK_MS, RP_WAIT_ELECTION);
	rp_leader_statement();
}

void
rp_ids_utility(RpUtilityCall *call)
{
	Node *statement = call->planned->utilityStmt;

	if (call->context != PROCESS_UTILITY_SUBCOMMAND &&
		(IsA(statement, CopyStmt) || IsA(statement, TruncateStmt) ||
		 rp_command_changes_schema(statement)))
		rp_ids_await();
	rp_utility_continue(call);
}

void
rp_ids_access(ObjectAccessType access, Oid class_id, Oid object_id, int sub_id, void *arg)
{
	if (access != OAT_FUNCTION_EXECUTE)
		return;
	reads_states |= object_id == F_PG_SEQUENCE_LAST_VALUE;
	calls_nextval |= object_id == F_NEXTVAL;
	query_draws |= object_id == F_NEXTVAL;
	if (object_id == F_NEXTVAL)
		rp_ids_await();
}

/* Return whether this transaction is one of the leader. */
static bool
xact_leads(RpNode *node)
{
	RpElection election = rp_leader_enter(node);

	return p2p_election_leads(election.state) && rp_xact_tenure == election.tenure;
}

pg_noreturn static void
sequence_refuse(Oid relation)
{
	rp_write_require();
	ereport(ERROR, errcode(ERRCODE_T_R_SERIALIZATION_FAILURE),
			errmsg("cannot use sequence \"%s\" before this node has divided it again",
				   get_rel_name(relation)),
			errdetail("The leader was switched off. This node must apply its last changes, and "
					  "waits for the transactions that have used the sequence."),
			errhint("Run the transaction again."));
}

/* Return whether a transaction that is none of the leader may have locked this led sequence. */
static bool
is_allowed(RpNode *node, const RpLed *led)
{
	RpElection election = rp_election(node);

	if (rp_sequence_is_local(led->relation))
		return true;
	/* on a follower, that is a command for this node only */
	if (rp_sequence_is_altered(led->relation))
		return !calls_nextval && rp_write_refusal_now() != NULL;
	return election.state == P2P_ELECTION_FREE && election.tenure != 0 &&
		   election.tenure == rp_outcome(node)->record.config.tenure &&
		   (!led->is_whole || rp_bound_holds(led));
}

static void
draws_check(void)
{
	RpNode *node = rp_client_node();
	RpScratch scratch;
	ListCell *cell;
	RpLed led;

	/* the lock of a discarded draw stays until the commit */
	if (node == NULL || !rp_led_exist() || xact_leads(node) || rp_xact_has_discarded())
		return;
	scratch = rp_scratch_begin();
	foreach(cell, rp_sequences_used())
	{
		if (rp_led_read(lfirst_oid(cell), &led) && !is_allowed(node, &led) &&
			(rp_write_refusal_now() == NULL || !rp_discard_instead()))
			sequence_refuse(led.relation);
	}
	rp_scratch_end(scratch);
}

static bool
lacks_bound(Oid relation)
{
	RpLed led;

	return !rp_sequence_is_local(relation) && rp_led_read(relation, &led) && led.is_whole &&
		   !rp_bound_holds(&led);
}

/* The high bits count the listings, so that no earlier check can remove this one. */
static void
unbounded_list(RpLeadership *shared, Oid relation)
{
	for (int i = 0; i < RP_MAX_UNBOUNDED; i++)
	{
		uint64 entry = pg_atomic_read_u64(&shared->unbounded[i]);

		while ((Oid) entry == relation || !OidIsValid((Oid) entry))
		{
			if (pg_atomic_compare_exchange_u64(&shared->unbounded[i], &entry,
											   ((entry >> 32) + 1) << 32 | relation))
				return;
		}
	}
}

/* Let this transaction count as a user of the listed sequences. A command sends its own bound. */
static void
unbounded_adopt(RpLeadership *shared)
{
	for (int i = 0; i < RP_MAX_UNBOUNDED; i++)
	{
		uint64 entry = pg_atomic_read_u64(&shared->unbounded[i]);

		if (OidIsValid((Oid) entry) && ConditionalLockRelationOid((Oid) entry, RowExclusiveLock) &&
			!lacks_bound((Oid) entry))
			(void) pg_atomic_compare_exchange_u64(&shared->unbounded[i], &entry, entry >> 32 << 32);
	}
}

void
rp_ids_check(bool is_select)
{
	bool hands_out = is_select && query_draws;
	RpNode *node;
	RpScratch scratch;
	ListCell *cell;

	if (!calls_nextval || rp_owner_is_catalog())
		return;
	draws_check();
	query_draws = false;
	if (!hands_out || (node = rp_client_node()) == NULL || !rp_led_exist())
		return;
	scratch = rp_scratch_begin();
	foreach(cell, rp_sequences_used())
	{
		if (lacks_bound(lfirst_oid(cell)))
			unbounded_list(node->leadership, lfirst_oid(cell));
	}
	rp_scratch_end(scratch);
}

void
rp_ids_check_setval(Oid relation)
{
	RpNode *node = rp_client_node();
	RpLed led;

	rp_ids_await();
	if (node != NULL && rp_led_read(relation, &led) && !xact_leads(node) &&
		!rp_sequence_is_local(relation))
		sequence_refuse(relation);
}

void
rp_ids_schema_follow(void)
{
	RpNode *node = rp_outgoing_count() > 0 || rp_created_all() != NIL ? rp_client_node() : NULL;
	bool read_only = XactReadOnly;
	const ListCell *cell;
	RpCatalog catalog;
	List *shared;
	RpLed led;

	if (node == NULL || !OidIsValid(rp_schema_oid()) || !xact_leads(node))
		return;
	XactReadOnly = false; /* as it was for the command; a rollback restores it */
	rp_catalog_open(&catalog);
	shared = rp_sequences_shared();
	foreach(cell, rp_created_all())
	{
		Oid relation = ((const RpCreated *) lfirst(cell))->relation;

		if (rp_sequence_is_local(relation) || list_member_oid(shared, relation) ||
			get_rel_namespace(relation) == rp_schema_oid())
			continue;
		rp_led_create(relation);
		needs_tenure = true;
	}
	foreach(cell, shared)
	{
		if (!rp_led_read(lfirst_oid(cell), &led))
			continue;
		rp_led_release(led.relation, true);
		needs_tenure = true;
	}
	rp_catalog_close(&catalog);
	XactReadOnly = read_only;
	rp_led_work_note(node);
}

void
rp_ids_tenure_require(void)
{
	needs_tenure = true;
}

bool
rp_ids_commit(uint64 tenure)
{
	bool are_bounded = true;
	bool has_xid = TransactionIdIsValid(GetTopTransactionIdIfAny());
	ListCell *cell;

	if (needs_tenure && has_xid && tenure == 0)
		ereport(ERROR, errcode(ERRCODE_T_R_SERIALIZATION_FAILURE),
				errmsg("cannot commit a change of a sequence, because the leader was switched off"),
				errhint("Run the transaction again."));
	/* an identity column calls no function */
	if (calls_nextval || (has_xid && !reads_states))
		draws_check();
	if (tenure != 0)
		unbounded_adopt(rp_node_current()->leadership);
	foreach(cell, tenure != 0 ? rp_sequences_used() : NIL)
		are_bounded &= (rp_led_exist() && rp_bound_renew(lfirst_oid(cell))) ||
					   rp_sequence_is_local(lfirst_oid(cell));
	return are_bounded;
}

void
rp_ids_forget(void)
{
	calls_nextval = query_draws = reads_states = needs_tenure = false;
}
