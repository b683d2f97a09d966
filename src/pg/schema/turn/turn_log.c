/*
 * turn_log.c
 *	  Which turns have been used and ended: the table replp2p.turns.
 *
 * The first schema transaction of a turn inserts a row, and so does the end of the turn. The rows
 * are replicated like any others. So a node has the end of a turn only after all its commands, and
 * the turn log commits together with what it describes. A join copies the table.
 *
 * A row of its own marks a turn as used, and not a column of the commands. So the turn log is also
 * right on a node that skips a command, or has forgotten it.
 *
 * Only gossip reads the table (voting.c), whenever RpSchemaState.records has increased.
 */
#include "postgres.h"

#include "catalog/pg_type.h"

#include "node/subjects/schema_state.h"
#include "p2p_buf.h"
#include "query/catalog.h"
#include "schema/turn/turn_log.h"
#include "tables/replicated.h"

/* The size of an encoded P2pOrigin. */
#define ORIGIN_SIZE (P2P_ID_SIZE + 4)
/* The table is not worth cleaning while it has fewer rows. */
#define FORGET_FROM_ROWS 10

static bool has_new_row = false; /* in the current transaction */

static void row_insert(const P2pTurnNumber *number, RpArg members);
static void end_read(uint64 row, P2pTurnEnd *end);

void
rp_turns_begin(const P2pOrigin *founder)
{
	rp_turns_add_end(&(P2pTurnEnd) {.tie_breaker = *founder, .nvoters = 1, .voters = {*founder}});
}

void
rp_turns_add_use(const P2pTurnNumber *number)
{
	row_insert(number, rp_arg_bytes("", 0));
}

void
rp_turns_add_end(const P2pTurnEnd *end)
{
	uint8 bytes[(1 + P2P_MAX_MEMBERS) * ORIGIN_SIZE];
	P2pWriter w;

	p2p_writer_init(&w, bytes, sizeof(bytes));
	p2p_put_origin(&w, &end->tie_breaker);
	for (uint32 i = 0; i < end->nvoters; i++)
		p2p_put_origin(&w, &end->voters[i]);
	Assert(!w.overflow);
	row_insert(&end->number, rp_arg_bytes(bytes, w.length));
}

static void
row_insert(const P2pTurnNumber *number, RpArg members)
{
	static RpStatement insert = {
		"INSERT INTO replp2p.turns SELECT node_id, epoch, pg_current_xact_id()::text::bigint,"
		" $1, $2, $3, $4 FROM replp2p.local_node",
		SPI_OK_INSERT};
	RpArg args[] = {rp_arg_int8((int64) number->rank), rp_arg_bytes(&number->forcer, P2P_ID_SIZE),
					rp_arg_int8((int64) number->count), members};

	(void) rp_statement_execute(&insert, args, lengthof(args));
	has_new_row = true;
}

void
rp_turns_received(void)
{
	has_new_row = true;
}

void
rp_turns_read(P2pTurnLog *turn_log)
{
	static RpStatement rows = {
		"SELECT author_id, author_epoch, rank, forcer, count, members <> '', members"
		" FROM replp2p.turns",
		SPI_OK_SELECT};
	RpCatalog catalog;
	uint64 n;

	memset(turn_log, 0, sizeof(*turn_log));
	rp_catalog_open(&catalog);
	n = rp_statement_run(&rows, NULL, 0);
	for (uint64 i = 0; i < n; i++)
	{
		P2pOrigin author = {.epoch = (uint32) DatumGetInt32(rp_column(i, 2))};
		P2pTurnEnd end = {.number = {.rank = (uint64) DatumGetInt64(rp_column(i, 3)),
									 .count = (uint64) DatumGetInt64(rp_column(i, 5))}};

		rp_column_bytes(i, 1, &author.id, P2P_ID_SIZE);
		rp_column_bytes(i, 4, &end.number.forcer, P2P_ID_SIZE);
		if (DatumGetBool(rp_column(i, 6)))
		{
			end_read(i, &end);
			p2p_turn_note_end(turn_log, &end);
		}
		else
			p2p_turn_note_command(turn_log, &end.number, &author);
	}
	rp_catalog_close(&catalog);
}

/* Read the tie-breaker and the voters of a row. */
static void
end_read(uint64 row, P2pTurnEnd *end)
{
	const bytea *members = DatumGetByteaPP(rp_column(row, 7));
	P2pReader r;

	p2p_reader_init(&r, VARDATA_ANY(members), VARSIZE_ANY_EXHDR(members));
	p2p_get_origin(&r, &end->tie_breaker);
	while (p2p_reader_left(&r) >= ORIGIN_SIZE && end->nvoters < P2P_MAX_MEMBERS)
		p2p_get_origin(&r, &end->voters[end->nvoters++]);
}

void
rp_turns_forget(void)
{
	if (rp_catalog_has_rows(RP_TURNS, FORGET_FROM_ROWS))
		(void) rp_catalog_execute("DELETE FROM replp2p.turns t USING replp2p.turns e"
								  " WHERE e.members <> ''"
								  " AND (t.rank, t.forcer, t.count) < (e.rank, e.forcer, e.count)",
								  SPI_OK_DELETE, NULL, 0);
}

void
rp_turns_xact_event(XactEvent event)
{
	RpNode *node = has_new_row && event == XACT_EVENT_COMMIT ? rp_node_current() : NULL;

	if (event == XACT_EVENT_COMMIT || event == XACT_EVENT_ABORT)
		has_new_row = false;
	if (node == NULL)
		return;
	LWLockAcquire(&node->schema->lock, LW_EXCLUSIVE);
	node->schema->records++;
	LWLockRelease(&node->schema->lock);
	rp_worker_wake(node, RP_WORKER_GOSSIP);
}
