/*
 * takeover.c
 *	  The helper that prepares the tables of an elected node, before its clients may write.
 *
 * Sequences and unlogged tables are not replicated. So the sequences must pass the values of the
 * earlier leaders, and unlogged tables must lose their old rows, as after a crash. The node that
 * switches the mode on keeps its unlogged tables.
 *
 * If this process fails, its node steps down (tasks.c).
 */
#include "postgres.h"

#include "access/xact.h"
#include "storage/lmgr.h"
#include "utils/fmgrprotos.h"
#include "utils/lsyscache.h"
#include "utils/snapmgr.h"

#include "leader/sessions.h"
#include "leader/vote.h"
#include "membership/numbers.h"
#include "node/worker.h"
#include "placement/shell.h"
#include "rows/sequence_marks.h"
#include "rows/sequences.h"
#include "support/catalog.h"
#include "support/wait.h"
#include "transfer/key_table.h"

PGDLLEXPORT void rp_takeover_main(Datum dboid);

static List *
relations_find(const char *sql)
{
	MemoryContext memory = CurrentMemoryContext;
	RpCatalog catalog;
	List *found;

	rp_catalog_open(&catalog);
	found = rp_column_oids(rp_catalog_run(sql, SPI_OK_SELECT, NULL, 0), memory);
	rp_catalog_close(&catalog);
	return found;
}

static void
complete_tables_required(void)
{
	ListCell *cell;

	foreach(cell,
			relations_find("SELECT oid FROM pg_class JOIN replp2p.aside_tables ON relation = oid"))
	{
		if (!rp_is_shell(lfirst_oid(cell)))
			ereport(ERROR, errcode(ERRCODE_OBJECT_NOT_IN_PREREQUISITE_STATE),
					errmsg("this node cannot lead, because table \"%s\" was set aside",
						   get_rel_name(lfirst_oid(cell))),
					errhint("Call replp2p.sync_table() for this table."));
	}
}

/* A unique index that the last leader has created CONCURRENTLY must be in force here, too. */
static void
unique_indexes_required(void)
{
	List *indexes =
		relations_find("SELECT to_build FROM replp2p.schema_states"
					   " JOIN pg_index ON indexrelid = to_build JOIN pg_class c ON c.oid = indrelid"
					   " WHERE state IN ('waiting', 'running') AND indisunique AND NOT indisvalid"
					   " AND relkind = 'r' AND relpersistence = 'p'");

	if (indexes != NIL)
		ereport(ERROR, errcode(ERRCODE_OBJECT_NOT_IN_PREREQUISITE_STATE),
				errmsg("this node cannot lead before it has built index \"%s\"",
					   get_rel_name(linitial_oid(indexes))),
				errhint("See replp2p.schema_changes."));
}

/* Let a sequence continue after the values in its columns. */
static void
sequence_raise(Oid relation, const P2pSequence *sequence)
{
	int64 last;
	int64 next;
	bool called;

	rp_sequence_state(relation, &last, &called);
	if (sequence->increment > 0 && rp_sequence_skip_rows(relation, &last) &&
		p2p_sequence_next(sequence, last + 1, &next))
		(void) DirectFunctionCall3(setval3_oid, ObjectIdGetDatum(relation), Int64GetDatum(next),
								   BoolGetDatum(false));
}

/* A divided sequence has marks, so a failover need not read its tables. */
static void
sequences_raise(bool is_first)
{
	ListCell *cell;
	uint32 number;

	foreach(cell, rp_sequences_find(NIL))
	{
		P2pSequence sequence;

		LockRelationOid(lfirst_oid(cell), AccessShareLock);
		if (rp_sequence_read(lfirst_oid(cell), &sequence) &&
			(is_first || !p2p_sequence_is_divided(&sequence)))
			sequence_raise(lfirst_oid(cell), &sequence);
	}
	if (!is_first)
		rp_marks_skip();
	if (rp_numbers_own(&number, NULL))
		(void) rp_marks_publish(number);
}

static void
unlogged_tables_empty(void)
{
	ListCell *cell;

	foreach(cell,
			relations_find("SELECT oid FROM pg_class WHERE CASE WHEN relkind = 'r'"
						   " AND relpersistence = 'u' AND relnamespace <> 'replp2p'::regnamespace"
						   " THEN pg_relation_size(oid) > 0 END"))
		rp_join_table_clear(lfirst_oid(cell));
}

void
rp_takeover_main(Datum dboid)
{
	RpNode *node = rp_worker_open_helper(DatumGetObjectId(dboid), "takeover");
	bool is_first = rp_outcome(node)->record.history.tenure == node->leadership->opening_tenure;
	P2pElector *e;
	uint32 duties;
	uint64 xid;

	memcpy(&duties, MyBgworkerEntry->bgw_extra, sizeof(duties));
	rp_owners_limit();
	StartTransactionCommand();
	PushActiveSnapshot(GetTransactionSnapshot());
	xid = U64FromFullTransactionId(GetTopFullTransactionId());
	complete_tables_required();
	unique_indexes_required();
	sequences_raise(is_first);
	if (!is_first)
		unlogged_tables_empty();
	PopActiveSnapshot();
	CommitTransactionCommand();
	/* a commit that needs no majority must not follow one that can become void */
	while (rp_sessions_commit())
		rp_pause(1, RP_WAIT_ELECTION);
	if ((e = rp_vote_begin(node)) == NULL)
		return;
	pg_atomic_write_u64(&node->leadership->first_xid, xid + 1);
	p2p_duty_done(e, duties);
	rp_vote_end(node);
}
