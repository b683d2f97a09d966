/*
 * siblings.c
 *	  Maintain replp2p.sibling_rows, the table behind the view siblings. It has all siblings, the
 *	  winner included, of each key that has several of them under vector_clock.
 *
 * In this file, a row of that table is called a line, to tell it from the user's row. Lines are for
 * display only: what a row must be is computed from the key sets, never from the lines.
 *
 * Lines are written in the transaction that changes the row. A line stays until a later version
 * covers it. If that is a remote version, the line is deleted when apply handles the change. If it
 * is a local one, tracked_follow.c deletes the line.
 *
 * A version covers every version that it has seen, as recorded in its deps. So the dot of a line is
 * enough to tell whether the line is covered, and a line can stay when the key set has dropped its
 * version as stable. This is also why lines are not built again when apply starts or a node joins:
 * the table keeps them, and a join copies them. Only the key hashes differ between nodes. Apply
 * recomputes them from the values of the key when it starts.
 *
 * There is no limit to the number of siblings. If a row has more than MANY_SIBLINGS, a
 * warning is logged (0: never).
 *
 * key_set.c knows all keys with lines, and perhaps some without. A change of any other key needs no
 * query.
 */
#include "postgres.h"

#include "access/xact.h"
#include "catalog/pg_type.h"
#include "executor/executor.h"
#include "executor/spi.h"
#include "utils/builtins.h"
#include "utils/rel.h"
#include "utils/timestamp.h"

#include "conflict/displaced.h"
#include "conflict/key_set.h"
#include "conflict/siblings.h"
#include "node/progress/released.h"
#include "query/catalog.h"
#include "rows/row_body.h"
#include "rows/row_decode.h"
#include "support/monotonic.h"
#include "support/settings.h"
#include "tables/dropped.h"

#define WARNING_INTERVAL_MS 60000
/* Each sibling comes from another node, so there are rarely more. */
#define MANY_SIBLINGS 3

/* A line of the table, and whether it stays. */
typedef struct Line
{
	P2pVersion version;
	bool is_winner;
	bool is_row; /* not a delete */
	bool stays;
} Line;

/* All lines of one key. */
typedef struct Contest
{
	RpTrackedKey *t;
	Line *lines; /* those in the table */
	uint64 nlines;
	const P2pKeyVersion **added; /* siblings that have no line yet */
	uint32 nadded;
	P2pVersion winner;
} Contest;

static bool lines_are_wanted(RpTrackedKey *t);
static void lines_read(Contest *contest);
static bool line_stays(RpTrackedKey *t, const Line *line);
static bool has_line(const Contest *contest, const P2pKeyVersion *version);
static bool choice_is_left(Contest *contest);
static void lines_write(Contest *contest);
static void line_insert(Contest *contest, const P2pKeyVersion *version);
static void warn_if_many(const Contest *contest);
static void table_load(Oid relid);

/* Set the arguments relation and key_hash. */
static void
key_args(RpArg *args, Oid relid, RpKeyHash hash)
{
	args[0] = (RpArg) {REGCLASSOID, ObjectIdGetDatum(relid), false};
	args[1] = rp_arg_bytes(&hash, sizeof(hash));
}

/* Set the arguments node_id, epoch and seq. */
static void
dot_args(RpArg *args, const P2pDot *dot)
{
	args[0] = rp_arg_bytes(&dot->origin.id, P2P_ID_SIZE);
	args[1] = rp_arg_int4((int32) dot->origin.epoch);
	args[2] = rp_arg_int8((int64) dot->seq);
}

static bool
dot_equal(const P2pDot *a, const P2pDot *b)
{
	return a->seq == b->seq && p2p_origin_equal(&a->origin, &b->origin);
}

void
rp_siblings_show(RpTrackedKey *t)
{
	Oid relid = t->open->map->relid;
	Contest contest = {.t = t};
	bool wanted;

	if (t->moved)
	{
		rp_keyset_touch(relid, t->hash); /* tracked_follow.c calls this again */
		return;
	}
	wanted = lines_are_wanted(t);
	if (!rp_siblings_may_be(relid, t->hash) && (!wanted || t->nsiblings < 2))
		return;
	if (t->winner && t->winner->op != P2P_OP_DELETE && t->row == NULL && wanted)
		return; /* a client has deleted the row: wait for its delete */

	lines_read(&contest);
	for (uint64 i = 0; i < contest.nlines; i++)
		contest.lines[i].stays = wanted && line_stays(t, &contest.lines[i]);
	contest.added = palloc_array(const P2pKeyVersion *, Max(t->nsiblings, 1));
	for (uint32 i = 0; wanted && t->key && i < t->nsiblings; i++)
	{
		const P2pKeyVersion *version = t->siblings[i];

		if (has_line(&contest, version) ||
			(version != t->winner && rp_tracked_is_stable(t->node, version)))
			continue;
		if (version != t->winner && version->op != P2P_OP_DELETE)
			(void) rp_tracked_image(t, version); /* read it while we are the table's owner */
		contest.added[contest.nadded++] = version;
	}
	if (!choice_is_left(&contest))
	{
		contest.nadded = 0;
		for (uint64 i = 0; i < contest.nlines; i++)
			contest.lines[i].stays = false;
	}
	rp_siblings_note(relid, t->hash);
	lines_write(&contest);
	warn_if_many(&contest);
}

/* Return whether the key's handler shows siblings. */
static bool
lines_are_wanted(RpTrackedKey *t)
{
	const RpHandlerChange *handler;

	if (t->winner == NULL)
		return true; /* no version is left in the set: keep the lines */
	handler = rp_handler_of_epoch(t->handlers, &t->winner->epoch);
	return handler != NULL && handler->kind == RP_VECTOR_CLOCK;
}

/* Read the lines of the key, in CurrentMemoryContext. */
static void
lines_read(Contest *contest)
{
	static RpStatement select = {"SELECT node_id, epoch, seq, stamp, is_winner, kind <> 'delete'"
								 " FROM replp2p.sibling_rows WHERE relation = $1 AND key_hash = $2",
								 SPI_OK_SELECT};
	MemoryContext context = CurrentMemoryContext;
	RpCatalog catalog;
	RpArg args[2];

	if (!rp_siblings_may_be(contest->t->open->map->relid, contest->t->hash))
		return;
	rp_catalog_open(&catalog);
	key_args(args, contest->t->open->map->relid, contest->t->hash);
	contest->nlines = rp_statement_run(&select, args, lengthof(args));
	contest->lines = MemoryContextAllocZero(context, sizeof(Line) * Max(contest->nlines, 1));
	for (uint64 i = 0; i < contest->nlines; i++)
	{
		Line *line = &contest->lines[i];

		rp_column_bytes(i, 1, &line->version.dot.origin.id, P2P_ID_SIZE);
		line->version.dot.origin.epoch = (uint32) DatumGetInt32(rp_column(i, 2));
		line->version.dot.seq = (uint64) DatumGetInt64(rp_column(i, 3));
		line->version.stamp = DatumGetInt64(rp_column(i, 4));
		line->is_winner = DatumGetBool(rp_column(i, 5));
		line->is_row = DatumGetBool(rp_column(i, 6));
	}
	rp_catalog_close(&catalog);
}

/*
 * Return whether a line stays. If its version is in the set, it must stand there; if not, no
 * version of the set may cover it.
 */
static bool
line_stays(RpTrackedKey *t, const Line *line)
{
	P2pKeyVersion itself = {.version = line->version};

	for (uint32 i = 0; i < t->nsiblings; i++)
	{
		if (dot_equal(&t->siblings[i]->version.dot, &line->version.dot))
			return true;
	}
	for (uint32 i = 0; i < t->set->count; i++)
	{
		if (dot_equal(&t->set->versions[i].version.dot, &line->version.dot) ||
			p2p_keyversion_in_past(&itself, &t->set->versions[i]) ||
			rp_released_before(t->node, &line->version.dot.origin,
							   t->set->versions[i].version.stamp))
			return false;
	}
	return true;
}

static bool
has_line(const Contest *contest, const P2pKeyVersion *version)
{
	for (uint64 i = 0; i < contest->nlines; i++)
	{
		if (dot_equal(&contest->lines[i].version.dot, &version->version.dot))
			return true;
	}
	return false;
}

/*
 * Find the winner. Return whether there is another version, and not all of them are deletes.
 */
static bool
choice_is_left(Contest *contest)
{
	uint64 n = contest->nadded;
	bool row = false;

	memset(&contest->winner, 0, sizeof(contest->winner));
	if (contest->t->winner)
		contest->winner = contest->t->winner->version;
	for (uint32 i = 0; i < contest->nadded; i++)
		row |= contest->added[i]->op != P2P_OP_DELETE;
	for (uint64 i = 0; i < contest->nlines; i++)
	{
		const Line *line = &contest->lines[i];
		bool in_set = false;

		if (!line->stays)
			continue;
		n++;
		row |= line->is_row;
		for (uint32 s = 0; s < contest->t->nsiblings; s++)
			in_set |= dot_equal(&contest->t->siblings[s]->version.dot, &line->version.dot);
		/* a version that the set has dropped as stable may be greater than all in the set */
		if (!in_set && p2p_version_compare(&line->version, &contest->winner) > 0)
			contest->winner = line->version;
	}
	return n > 1 && row;
}

/* Delete the lines that don't stay, insert the new ones, and mark the winner. */
static void
lines_write(Contest *contest)
{
	static RpStatement delete = {
		"DELETE FROM replp2p.sibling_rows WHERE relation = $1 AND key_hash = $2"
		" AND node_id = $3 AND epoch = $4 AND seq = $5",
		SPI_OK_DELETE};
	static RpStatement update = {
		"UPDATE replp2p.sibling_rows SET is_winner = $6 WHERE relation = $1"
		" AND key_hash = $2 AND node_id = $3 AND epoch = $4 AND seq = $5",
		SPI_OK_UPDATE};
	RpCatalog catalog;
	RpArg args[6];

	rp_catalog_open(&catalog);
	key_args(args, contest->t->open->map->relid, contest->t->hash);
	for (uint64 i = 0; i < contest->nlines; i++)
	{
		const Line *line = &contest->lines[i];
		bool wins = dot_equal(&line->version.dot, &contest->winner.dot);

		dot_args(&args[2], &line->version.dot);
		args[5] = rp_arg_bool(wins);
		if (!line->stays)
			rp_statement_run(&delete, args, 5);
		else if (line->is_winner != wins)
			rp_statement_run(&update, args, 6);
	}
	rp_catalog_close(&catalog);
	for (uint32 i = 0; i < contest->nadded; i++)
		line_insert(contest, contest->added[i]);
}

/* Insert the line of one sibling. Its image has been read. */
static void
line_insert(Contest *contest, const P2pKeyVersion *version)
{
	static RpStatement insert = {
		"INSERT INTO replp2p.sibling_rows (relation, key_hash, node_id, epoch, seq, stamp,"
		" key, key_image, row_data, is_winner, kind)"
		" VALUES ($1, $2, $3, $4, $5, $6, $7, $8, $9, $10, $11)",
		SPI_OK_INSERT};
	RpTrackedKey *t = contest->t;
	const RpImage *image = NULL;
	bytea *key_image = rp_rowbody_encode(t->open, t->key, true);
	Datum key = rp_key_jsonb(t->open, t->key);
	Datum row = (Datum) 0;
	RpCatalog catalog;
	RpArg args[11];

	if (version->op != P2P_OP_DELETE)
		image = version == t->winner ? t->row : rp_tracked_image(t, version);
	if (image)
		row = rp_image_jsonb(t->open, image);
	rp_catalog_open(&catalog);
	key_args(args, t->open->map->relid, t->hash);
	dot_args(&args[2], &version->version.dot);
	args[5] = rp_arg_int8(version->version.stamp);
	args[6] = (RpArg) {JSONBOID, key, false};
	args[7] = (RpArg) {BYTEAOID, PointerGetDatum(key_image), false};
	args[8] = (RpArg) {JSONBOID, row, image == NULL};
	args[9] = rp_arg_bool(dot_equal(&version->version.dot, &contest->winner.dot));
	args[10] = rp_arg_text(rp_op_name(version->op));
	rp_statement_run(&insert, args, lengthof(args));
	rp_catalog_close(&catalog);
}

/* Log a warning if a key has many siblings, at most once in WARNING_INTERVAL_MS. */
static void
warn_if_many(const Contest *contest)
{
	static int64 next_us = 0; /* monotonic */
	int64 now = rp_monotonic_us();
	uint64 n = contest->nadded;

	for (uint64 i = 0; i < contest->nlines; i++)
		n += contest->lines[i].stays;
	if (n <= MANY_SIBLINGS || now < next_us)
		return;
	next_us = now + WARNING_INTERVAL_MS * INT64CONST(1000);
	ereport(WARNING,
			errmsg("a row of table \"%s\" has " UINT64_FORMAT " siblings",
				   RelationGetRelationName(contest->t->open->rel), n),
			errhint("Look at the view replp2p.siblings, and update the row to the result that you "
					"want."));
}

void
rp_siblings_forget_table(Oid relid)
{
	RpArg arg = {REGCLASSOID, ObjectIdGetDatum(relid), false};

	if (!rp_siblings_any())
		return;
	rp_catalog_execute("DELETE FROM replp2p.sibling_rows WHERE relation = $1", SPI_OK_DELETE, &arg,
					   1);
}

/*
 * Return the oids of the tables that have lines, in CurrentMemoryContext. Deletes the lines of
 * dropped tables.
 */
static List *
tables_read(void)
{
	MemoryContext context = CurrentMemoryContext;
	RpCatalog catalog;
	List *tables;
	uint64 n;

	rp_dropped_forget();
	rp_catalog_open(&catalog);
	n = rp_catalog_run("SELECT DISTINCT relation::oid FROM replp2p.sibling_rows", SPI_OK_SELECT,
					   NULL, 0);
	tables = rp_column_oids(n, context);
	rp_catalog_close(&catalog);
	return tables;
}

/*
 * Note the keys of a table that have lines. Recompute their hashes: a join copies them
 * from a node where the table has another oid.
 */
static void
table_load(Oid relid)
{
	RpRelationMap *map = rp_displaced_map(relid);
	TupleTableSlot *key;
	RpArg args[3] = {{REGCLASSOID, ObjectIdGetDatum(relid), false}};
	RpCatalog catalog;
	SPITupleTable *rows;
	uint64 n;

	if (map == NULL)
		return;
	key = MakeSingleTupleTableSlot(map->desc, &TTSOpsVirtual);
	rp_catalog_open(&catalog);
	n = rp_catalog_run("SELECT DISTINCT key_hash, key_image FROM replp2p.sibling_rows"
					   " WHERE relation = $1",
					   SPI_OK_SELECT, args, 1);
	rows = SPI_tuptable;
	for (uint64 i = 0; i < n; i++)
	{
		RpKeyHash hash;
		RpKeyHash copied;

		SPI_tuptable = rows;
		rp_column_bytes(i, 1, &copied, sizeof(copied));
		hash = rp_rowbody_key_hash(map, DatumGetByteaPP(rp_column(i, 2)), key);
		rp_siblings_note(relid, hash);
		if (hash.h1 != copied.h1 || hash.h2 != copied.h2)
		{
			args[1] = rp_arg_bytes(&copied, sizeof(copied));
			args[2] = rp_arg_bytes(&hash, sizeof(hash));
			rp_catalog_run("UPDATE replp2p.sibling_rows SET key_hash = $3"
						   " WHERE relation = $1 AND key_hash = $2",
						   SPI_OK_UPDATE, args, 3);
		}
	}
	rp_catalog_close(&catalog);
	ExecDropSingleTupleTableSlot(key);
}

void
rp_siblings_load(void)
{
	ListCell *cell;

	rp_siblings_reset();
	foreach(cell, tables_read())
		rp_displaced_try(lfirst_oid(cell), table_load, "siblings");
}

void
rp_siblings_sweep(void)
{
	ListCell *cell;

	if (!rp_siblings_any())
		return;
	StartTransactionCommand();
	foreach(cell, tables_read())
	{
		const RpTableHandlers *handlers = rp_handlers_of(lfirst_oid(cell));
		bool wanted = false;

		for (int i = 0; handlers && i < handlers->nchanges; i++)
			wanted |= handlers->changes[i].kind == RP_VECTOR_CLOCK;
		if (!wanted)
			rp_siblings_forget_table(lfirst_oid(cell));
	}
	CommitTransactionCommand();
}
