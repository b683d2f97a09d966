/*
 * takeover.c
 *	  The helper that prepares the tables of an elected node, before its clients may write.
 *
 * Sequences continue at the bounds of the last leader (sequences/bounds.c). Unlogged tables are not
 * replicated, so they must lose their old rows, as after a crash. The node that switches the mode
 * on keeps them.
 *
 * If this process fails, its node steps down (tasks.c).
 */
#include "postgres.h"

#include "access/xact.h"
#include "storage/lmgr.h"
#include "utils/lsyscache.h"
#include "utils/memutils.h"
#include "utils/snapmgr.h"

#include "leader/sessions.h"
#include "leader/takeover.h"
#include "leader/vote.h"
#include "node/workers/worker.h"
#include "query/catalog.h"
#include "rights/actor.h"
#include "sequences/bounds.h"
#include "sequences/led.h"
#include "support/wait.h"
#include "tables/writable_label.h"
#include "transfer/key_table.h"

#define RELATIONS_PER_TRANSACTION 16

PGDLLEXPORT void rp_takeover_main(Datum dboid);

const char *
rp_takeover_obstacle(void)
{
	static const struct
	{
		const char *sql; /* of relations */
		const char *text;
	} obstacles[] = {
		{"SELECT relation FROM replp2p.aside_tables",
		 "was set aside, and needs replp2p.sync_table()"},
		{"SELECT relation FROM replp2p.doubted_tables d WHERE has_skipped AND NOT EXISTS (SELECT"
		 " FROM replp2p.verified_tables v WHERE v.relation = d.relation AND verified_at > "
		 "doubted_at"
		 " AND differences = 0)",
		 "lacks a skipped change, and needs replp2p.repair() and replp2p.verify()"},
		{"SELECT indrelid FROM replp2p.schema_states JOIN pg_index ON indexrelid = to_build"
		 " WHERE state IN ('waiting', 'running') AND indisunique AND NOT indisvalid",
		 "has a unique index that is still being built"},
	};

	for (size_t i = 0; i < lengthof(obstacles); i++)
	{
		ListCell *cell;

		foreach(cell, rp_catalog_oids(psprintf("SELECT oid FROM pg_class WHERE relkind = 'r'"
											   " AND relpersistence = 'p' AND oid IN (%s)",
											   obstacles[i].sql)))
		{
			if (!rp_is_writable_anywhere(lfirst_oid(cell)))
				return psprintf("table \"%s\" %s", get_rel_name(lfirst_oid(cell)),
								obstacles[i].text);
		}
	}
	return NULL;
}

static void
transaction_begin(void)
{
	StartTransactionCommand();
	PushActiveSnapshot(GetTransactionSnapshot());
	MemoryContextSwitchTo(TopMemoryContext);
}

static void
transaction_end(void)
{
	PopActiveSnapshot();
	CommitTransactionCommand();
}

/* Call after each relation. The lock table may have no room for all of them. */
static void
transaction_renew(void)
{
	static int n = 0;

	if (++n % RELATIONS_PER_TRANSACTION != 0)
		return;
	transaction_end();
	transaction_begin();
}

static void
sequences_advance(void)
{
	ListCell *cell;

	foreach(cell, rp_led_all())
	{
		rp_bound_resume(lfirst_oid(cell));
		transaction_renew();
	}
}

static void
unlogged_tables_empty(void)
{
	ListCell *cell;

	foreach(cell,
			rp_catalog_oids("SELECT oid FROM pg_class WHERE CASE WHEN relkind = 'r'"
							" AND relpersistence = 'u' AND relnamespace <> 'replp2p'::regnamespace"
							" THEN pg_relation_size(oid) > 0 END"))
	{
		LockRelationOid(lfirst_oid(cell), ExclusiveLock);
		rp_join_table_clear(lfirst_oid(cell));
		transaction_renew();
	}
}

void
rp_takeover_main(Datum dboid)
{
	RpNode *node = rp_worker_open_helper(DatumGetObjectId(dboid), "takeover");
	const char *table_obstacle;
	P2pElector *e;
	uint32 state_changes;
	uint64 xid;
	bool is_first; /* this node has switched the mode on */

	memcpy(&state_changes, MyBgworkerEntry->bgw_extra, sizeof(state_changes));
	is_first = rp_outcome(node)->record.config.tenure == node->leadership->opening_tenure;
	rp_owners_limit();
	transaction_begin();
	xid = U64FromFullTransactionId(GetTopFullTransactionId());
	if ((table_obstacle = rp_takeover_obstacle()) != NULL)
		ereport(ERROR, errcode(ERRCODE_OBJECT_NOT_IN_PREREQUISITE_STATE),
				errmsg("this node cannot lead: %s", table_obstacle));
	if (!is_first)
		unlogged_tables_empty();
	sequences_advance();
	if (is_first && rp_led_wanted() != NIL)
		rp_ids_switch(node);
	transaction_end();
	/* a commit that needs no majority must not follow one that can become void */
	while (rp_sessions_committing(false) != NIL)
		rp_pause(5, RP_WAIT_ELECTION);
	if ((e = rp_vote_begin(node)) == NULL)
		return;
	pg_atomic_write_u64(&node->leadership->first_xid, xid + 1);
	p2p_election_state_done(e, state_changes);
	rp_vote_end(node);
}
