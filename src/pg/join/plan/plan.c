/*
 * plan.c
 *	  The plan of a join: the tables and pieces to copy, and which of them are already copied.
 *
 * The plan consists of these tables in schema replp2p:
 *
 *	  join_tables   the tables that are copied in pieces, with their oid and filenode at the donor
 *	  join_pieces   ranges of blocks of these tables; copied_from is the snapshot, NULL = not copied
 *	  join_steps    hashes of the schema, and of the statements that have created an index
 *	  join_objects  what the join has created, and join_altered: see membership/join_undo.c
 *
 * Plan and copied tables always agree, because the same transaction changes both. A process takes a
 * piece by locking its row in join_pieces. If the process dies, the piece is free again.
 *
 * After an interruption, the next attempt has a new snapshot. It continues the plan if all its
 * tables still have the columns with which the join created them, and the sponsor's schema is
 * unchanged: copy.c compares a hash of pg_dump's output and of the oids, keys and exclusions of the
 * tables. Otherwise everything is dropped, and the join starts over. The copied pieces of a table
 * are kept if
 *
 * - its filenode at the donor is the same, so that block numbers still stand for the same rows,
 * - and it has a key, by which renew.c can replace the rows that have changed since.
 *
 * Otherwise the table is truncated here and copied again.
 *
 * Locks. A transaction that writes for the join first takes RP_LOCK_JOIN in shared mode
 * (rp_join_write_begin). A transaction that drops the copy takes it in exclusive mode before
 * it drops anything (rp_join_plan_drop). So it waits until all writing transactions have ended, and
 * there is no deadlock.
 */
#include "postgres.h"

#include "executor/spi.h"
#include "utils/builtins.h"
#include "utils/lsyscache.h"

#include "p2p_crypto.h"

#include "join/plan/plan.h"
#include "join/schema/schema.h"
#include "join/write.h"
#include "membership/join_undo.h"
#include "node/subjects/join_progress.h"
#include "query/catalog.h"
#include "support/pinned_settings.h"
#include "tables/excluded.h"
#include "transfer/list_columns.h"

/* Blocks of a piece: 16 MB of the table, with its TOAST table. */
#define PIECE_BLOCKS 2048
/*
 * Pieces whose snapshot is more than this many xids old are copied again, because renew.c could
 * mistake new rows for old ones.
 */
#define MAX_XIDS_BETWEEN (UINT64CONST(1) << 30)

/* A digest of the columns that a table has here. */
#define COLUMNS_OF(relation) \
	"coalesce((SELECT pg_catalog.md5(pg_catalog.string_agg(" \
	"  pg_catalog.concat_ws(' ', a.attname, a.atttypid, a.atttypmod), ',' ORDER BY a.attnum))" \
	" FROM pg_catalog.pg_attribute a WHERE a.attrelid = " relation " AND a.attnum > 0), '')"

/* Read the description of a table from the donor's list. */
static void
table_read(const RpJoinRows *rows, int i, RpJoinTable *table)
{
	table->donor_oid = (Oid) rp_join_number(rows, i, RP_LIST_TABLE_OID);
	table->excluded = rp_join_bool(rows, i, RP_LIST_TABLE_IS_EXCLUDED);
	table->schema = rp_join_text(rows, i, RP_LIST_TABLE_SCHEMA);
	table->name = rp_join_text(rows, i, RP_LIST_TABLE_NAME);
	table->key = rp_join_value(rows, i, RP_LIST_TABLE_KEY);
	if (rp_join_value(rows, i, RP_LIST_TABLE_FILE) == NULL ||
		rp_join_value(rows, i, RP_LIST_TABLE_BYTES) == NULL)
		ereport(ERROR, errcode(ERRCODE_UNDEFINED_TABLE),
				errmsg("table \"%s.%s\" has just been dropped at the sponsor", table->schema,
					   table->name),
				errhint("The join is retried automatically."));
	table->donor_file = (Oid) rp_join_number(rows, i, RP_LIST_TABLE_FILE);
	table->blocks = rp_join_number(rows, i, RP_LIST_TABLE_BLOCKS);
	table->bytes = rp_join_number(rows, i, RP_LIST_TABLE_BYTES);
	table->aside = rp_join_bool(rows, i, RP_LIST_TABLE_IS_ASIDE);
	table->placed = rp_join_bool(rows, i, RP_LIST_TABLE_IS_PLACED);
	table->dropped = rp_join_text(rows, i, RP_LIST_TABLE_DROPPED);
	table->of_extension = rp_join_bool(rows, i, RP_LIST_TABLE_IS_OF_EXTENSION);
	table->key_is_primary = rp_join_bool(rows, i, RP_LIST_TABLE_KEY_IS_PRIMARY);
}

/*
 * The list has the permanent tables that no extension has created. copy.c copies the others. The
 * donor locks the tables until its transaction ends, so that no command can truncate or rewrite
 * them.
 */
List *
rp_join_tables(RpJoin *join)
{
	RpJoinRows *rows = rp_join_list(join, P2P_COPY_TABLES);
	List *tables = NIL;

	for (int i = 0; i < rows->nrows; i++)
	{
		RpJoinTable *table = palloc0(sizeof(RpJoinTable));

		table_read(rows, i, table);
		tables = lappend(tables, table);
	}
	return tables;
}

bool
rp_join_plan_exists(void)
{
	return rp_catalog_execute("SELECT FROM replp2p.join_steps", SPI_OK_SELECT, NULL, 0) > 0;
}

bool
rp_join_plan_fits(const uint8 hash[P2P_HASH_SIZE])
{
	RpArg args[] = {rp_arg_bytes(hash, P2P_HASH_SIZE)};

	return rp_catalog_execute("SELECT FROM replp2p.join_steps WHERE step = $1 AND NOT EXISTS"
							  " (SELECT FROM replp2p.join_tables t WHERE NOT EXISTS"
							  "  (SELECT FROM pg_catalog.pg_class c WHERE c.oid = t.relation"
							  "   AND t.columns_here = " COLUMNS_OF("c.oid")
							  "))",
							  SPI_OK_SELECT, args, lengthof(args)) > 0;
}

Oid
rp_join_table_here(const RpJoinTable *table)
{
	Oid relation = rp_table_of(table->schema, table->name);

	if (!OidIsValid(relation) && table->of_extension)
		ereport(ERROR, errcode(ERRCODE_UNDEFINED_TABLE),
				errmsg("table \"%s.%s\" of the sponsor does not exist here", table->schema,
					   table->name),
				errhint("Use the same versions of extensions on both servers."));
	if (!OidIsValid(relation))
		ereport(ERROR, errcode(ERRCODE_UNDEFINED_TABLE),
				errmsg("table \"%s.%s\" is missing in the dump of the sponsor's schema",
					   table->schema, table->name),
				errhint("pg_dump leaves out pg_catalog and information_schema: move the table if "
						"it is there. The join is retried automatically."));
	return relation;
}

/*
 * Add a table and its pieces to the plan. The last piece has no end, since the table may grow.
 * Only a primary key can be compared before its index exists.
 * Needs an open catalog.
 */
static void
table_plan(const RpJoinTable *table, Oid relation)
{
	RpArg names[] = {rp_arg_oid(relation),
					 rp_arg_oid(table->donor_oid),
					 rp_arg_oid(table->donor_file),
					 rp_arg_text(table->key_is_primary ? table->key : NULL),
					 rp_arg_bytes(table->other ? &table->other->donor_id : NULL, P2P_ID_SIZE),
					 rp_arg_text(table->other ? table->other->vector_text : NULL)};
	/* how many blocks of all kinds there are for each block of the table itself */
	int64 weight = Max(table->bytes / BLCKSZ / Max(table->blocks, 1), 1);
	int64 blocks = Max(PIECE_BLOCKS / weight, 1);
	int64 npieces = Max((table->blocks + blocks - 1) / blocks, 1);
	RpArg sizes[] = {rp_arg_oid(relation), rp_arg_int8(npieces), rp_arg_int8(blocks),
					 rp_arg_int8(table->bytes)};

	rp_catalog_run(
		"INSERT INTO replp2p.join_tables VALUES ($1, $2, $3, $4, $5, pg_catalog.decode($6,"
		" 'hex'), " COLUMNS_OF("$1")
		")",
		SPI_OK_INSERT, names, lengthof(names));
	rp_catalog_run("INSERT INTO replp2p.join_pieces (relation, first_block, end_block, bytes)"
				   " SELECT $1, (i - 1) * $3, CASE WHEN i < $2 THEN i * $3 ELSE -1 END, $4 / $2"
				   " FROM pg_catalog.generate_series(1, $2) i",
				   SPI_OK_INSERT, sizes, lengthof(sizes));
}

/* Exclude a table here that is excluded at the sponsor. Needs an open catalog. */
static void
table_exclude(Oid relation)
{
	RpArg args[] = {rp_arg_oid(relation)};

	rp_catalog_run("INSERT INTO replp2p.excluded_tables SELECT $1"
				   " EXCEPT SELECT relation::oid FROM replp2p.excluded_tables",
				   SPI_OK_INSERT, args, lengthof(args));
}

/*
 * Set a table aside here, too. If this node is to have a replica, it fills the replica when it is
 * active. Needs an open catalog.
 */
static void
table_set_aside(const RpJoin *join, Oid relation, bool placed)
{
	RpArg args[] = {rp_arg_oid(relation)};

	if (!placed)
		rp_aside_add(relation, RP_ASIDE_BY_REQUEST);
	else if (join->differences || rp_catalog_run("SELECT WHERE pg_catalog.pg_relation_size($1) > 0",
												 SPI_OK_SELECT, args, lengthof(args)) > 0)
		rp_aside_add(relation, RP_ASIDE_PLACED);
	else /* the blocks that clients will add must not pass for rows of a former replica */
		rp_aside_add(relation, RP_ASIDE_EMPTIED);
}

/* Compare tables by size. The larger ones come first, and so are copied first. */
static int
compare_sizes(const ListCell *a, const ListCell *b)
{
	int64 first = ((RpJoinTable *) lfirst(a))->bytes;
	int64 second = ((RpJoinTable *) lfirst(b))->bytes;

	return first > second ? -1 : first < second ? 1 : 0;
}

void
rp_join_plan_make(RpJoin *join, const uint8 hash[P2P_HASH_SIZE], List *tables)
{
	RpArg args[] = {rp_arg_bytes(hash, P2P_HASH_SIZE)};
	RpCatalog catalog;
	ListCell *cell;

	Assert(rp_join_is_writing());
	list_sort(tables, compare_sizes);
	rp_catalog_open(&catalog);
	rp_aside_remove(InvalidOid);
	rp_shells_changed(InvalidOid);
	foreach(cell, tables)
	{
		const RpJoinTable *table = lfirst(cell);

		if (table->excluded)
			table_exclude(rp_join_table_here(table));
		else if (table->aside)
			table_set_aside(join, rp_join_table_here(table), table->placed);
		else if (!table->of_extension || join->differences)
			table_plan(table, rp_join_table_here(table));
	}
	rp_catalog_run("INSERT INTO replp2p.join_steps VALUES ($1)", SPI_OK_INSERT, args,
				   lengthof(args));
	rp_catalog_close(&catalog);
}

/*
 * Return whether a table still has the filenode at the sponsor from which its pieces were copied.
 * Also true for a table of another donor, which rp_join_donors_resume() checks. Needs an open
 * catalog.
 */
static bool
file_is_same(const RpJoinTable *table, Oid relation)
{
	RpArg args[] = {rp_arg_oid(relation), rp_arg_oid(table->donor_oid),
					rp_arg_oid(table->donor_file)};

	return rp_catalog_run(
			   "SELECT FROM replp2p.join_tables WHERE relation = $1"
			   " AND (donor_id IS NOT NULL OR (donor_relation = $2 AND donor_file = $3))",
			   SPI_OK_SELECT, args, lengthof(args)) > 0;
}

/* Truncate a table, and mark its pieces as not copied. Needs an open catalog. */
static void
table_copy_again(Oid relation)
{
	RpArg args[] = {rp_arg_oid(relation)};

	rp_catalog_run(psprintf("TRUNCATE ONLY %s",
							DatumGetCString(
								DirectFunctionCall1(regclassout, ObjectIdGetDatum(relation)))),
				   SPI_OK_UTILITY, NULL, 0);
	rp_catalog_run(
		"UPDATE replp2p.join_pieces SET copied_from = NULL, copied_xmin = NULL, rows = NULL"
		" WHERE relation = $1",
		SPI_OK_UPDATE, args, lengthof(args));
}

void
rp_join_plan_renew(RpJoin *join, List *tables)
{
	uint64 oldest = join->seen_xmin > MAX_XIDS_BETWEEN ? join->seen_xmin - MAX_XIDS_BETWEEN : 0;
	RpArg args[] = {rp_arg_text(join->seen), rp_arg_int8((int64) oldest)};
	RpCatalog catalog;
	ListCell *cell;
	Oid *relations;
	uint64 n;

	rp_catalog_open(&catalog);
	foreach(cell, tables)
	{
		const RpJoinTable *table = lfirst(cell);

		if (!table->excluded && !table->aside && !table->of_extension &&
			!file_is_same(table, rp_join_table_here(table)))
		{
			RpArg file[] = {rp_arg_oid(rp_join_table_here(table)), rp_arg_oid(table->donor_file)};

			rp_catalog_run("UPDATE replp2p.join_tables SET donor_file = $2 WHERE relation = $1",
						   SPI_OK_UPDATE, file, lengthof(file));
			table_copy_again(rp_join_table_here(table));
		}
	}
	n = rp_catalog_run("SELECT DISTINCT relation FROM replp2p.join_pieces"
					   " JOIN replp2p.join_tables USING (relation)"
					   " WHERE copied_from <> $1 AND donor_id IS NULL"
					   " AND (key_columns IS NULL OR copied_xmin < $2)",
					   SPI_OK_SELECT, args, lengthof(args));
	relations = palloc(sizeof(Oid) * n + 1);
	for (uint64 i = 0; i < n; i++)
		relations[i] = DatumGetObjectId(rp_column(i, 1));
	for (uint64 i = 0; i < n; i++)
		table_copy_again(relations[i]);
	rp_catalog_close(&catalog);
}

void
rp_join_plan_forget(void)
{
	RpCatalog catalog;

	Assert(rp_join_is_writing());
	rp_catalog_open(&catalog);
	rp_join_rows_delete();
	rp_catalog_close(&catalog);
}

/* Return the hash of a statement, as an argument of a query. */
static RpArg
step_arg(const char *statement)
{
	uint8 hash[P2P_HASH_SIZE];

	p2p_hash(statement, strlen(statement), NULL, 0, hash);
	return rp_arg_bytes(hash, P2P_HASH_SIZE);
}

bool
rp_join_step_is_done(const char *statement)
{
	RpArg args[] = {step_arg(statement)};

	return rp_catalog_execute("SELECT FROM replp2p.join_steps WHERE step = $1", SPI_OK_SELECT, args,
							  lengthof(args)) > 0;
}

void
rp_join_step_set_done(const char *statement)
{
	RpArg args[] = {step_arg(statement)};

	rp_catalog_execute("INSERT INTO replp2p.join_steps VALUES ($1)", SPI_OK_INSERT, args,
					   lengthof(args));
}

/* join_steps has one more row than these statements: the hash of the schema. */
bool
rp_join_steps_fit(const List *statements)
{
	uint64 done = 0;
	ListCell *cell;

	foreach(cell, statements)
	{
		const RpJoinStatement *statement = lfirst(cell);

		if (OidIsValid(statement->index_on) && rp_join_step_is_done(statement->text))
			done++;
	}
	return rp_catalog_execute("SELECT FROM replp2p.join_steps", SPI_OK_SELECT, NULL, 0) == done + 1;
}

bool
rp_join_piece_take(RpJoin *join, RpJoinPiece *piece)
{
	RpArg args[] = {rp_arg_bytes(join->donor_name ? &join->donor_id : NULL, P2P_ID_SIZE),
					rp_arg_int4(piece->number)};
	RpCatalog catalog;
	bool taken;

	Assert(rp_join_is_writing());
	rp_catalog_open(&catalog);
	/* without statistics, the planner would read and sort all pieces to find the first */
	rp_setting_override("enable_sort", "off");
	taken = rp_catalog_run(
				"SELECT piece, relation, first_block, end_block, bytes FROM replp2p.join_pieces p"
				/* for a join, the planner would expect few rows, and compare each pair */
				" WHERE piece > $2 AND copied_from IS NULL AND $1 IS NOT DISTINCT FROM"
				"  (SELECT donor_id FROM replp2p.join_tables t WHERE t.relation = p.relation)"
				" ORDER BY piece LIMIT 1 FOR UPDATE OF p SKIP LOCKED",
				SPI_OK_SELECT, args, lengthof(args)) > 0;
	if (taken)
	{
		piece->number = DatumGetInt32(rp_column(0, 1));
		piece->relation = DatumGetObjectId(rp_column(0, 2));
		piece->first_block = DatumGetInt64(rp_column(0, 3));
		piece->end_block = DatumGetInt64(rp_column(0, 4));
		piece->bytes = DatumGetInt64(rp_column(0, 5));
	}
	rp_catalog_close(&catalog);
	return taken;
}

void
rp_join_piece_set_done(RpJoin *join, const RpJoinPiece *piece, int64 rows)
{
	RpArg args[] = {rp_arg_int4(piece->number), rp_arg_text(join->seen),
					rp_arg_int8((int64) join->seen_xmin), rp_arg_int8(rows)};

	Assert(rp_join_is_writing());
	rp_catalog_execute(
		"UPDATE replp2p.join_pieces SET copied_from = $2, copied_xmin = $3, rows = $4"
		" WHERE piece = $1",
		SPI_OK_UPDATE, args, lengthof(args));
}

int64
rp_join_pieces_left(void)
{
	return (int64) rp_catalog_execute("SELECT FROM replp2p.join_pieces WHERE copied_from IS NULL",
									  SPI_OK_SELECT, NULL, 0);
}

void
rp_join_progress_load(RpNode *node)
{
	RpCatalog catalog;

	rp_catalog_open(&catalog);
	(void) rp_catalog_run(
		"SELECT pg_catalog.count(*), pg_catalog.count(*) FILTER (WHERE complete),"
		" coalesce(pg_catalog.sum(bytes), 0)::bigint, coalesce(pg_catalog.sum(copied), 0)::bigint,"
		" coalesce(pg_catalog.sum(rows), 0)::bigint"
		" FROM (SELECT pg_catalog.bool_and(copied_from IS NOT NULL) AS complete,"
		"  pg_catalog.sum(bytes) AS bytes,"
		"  pg_catalog.sum(bytes) FILTER (WHERE copied_from IS NOT NULL) AS copied,"
		"  pg_catalog.sum(rows) AS rows FROM replp2p.join_pieces GROUP BY relation) t",
		SPI_OK_SELECT, NULL, 0);
	LWLockAcquire(&node->join->lock, LW_EXCLUSIVE);
	node->join->tables_total = DatumGetInt64(rp_column(0, 1));
	node->join->tables_processed = DatumGetInt64(rp_column(0, 2));
	node->join->bytes_total = DatumGetInt64(rp_column(0, 3));
	node->join->bytes_processed = DatumGetInt64(rp_column(0, 4));
	node->join->rows_processed = DatumGetInt64(rp_column(0, 5));
	LWLockRelease(&node->join->lock);
	rp_catalog_close(&catalog);
}

List *
rp_join_stale_tables(RpJoin *join)
{
	MemoryContext context = CurrentMemoryContext;
	RpArg args[] = {rp_arg_text(join->seen)};
	RpCatalog catalog;
	List *found = NIL;
	uint64 n;

	rp_catalog_open(&catalog);
	n = rp_catalog_run("SELECT relation, pg_catalog.min(copied_xmin), pg_catalog.min(key_columns)"
					   " FROM replp2p.join_pieces JOIN replp2p.join_tables USING (relation)"
					   " WHERE copied_from <> $1 GROUP BY relation",
					   SPI_OK_SELECT, args, lengthof(args));
	for (uint64 i = 0; i < n; i++)
	{
		MemoryContext old = MemoryContextSwitchTo(context);
		RpJoinStale *stale = palloc(sizeof(RpJoinStale));

		stale->relation = DatumGetObjectId(rp_column(i, 1));
		stale->since_xmin = (uint64) DatumGetInt64(rp_column(i, 2));
		stale->key = TextDatumGetCString(rp_column(i, 3));
		found = lappend(found, stale);
		MemoryContextSwitchTo(old);
	}
	rp_catalog_close(&catalog);
	return found;
}

void
rp_join_table_set_renewed(RpJoin *join, Oid relation)
{
	RpArg args[] = {rp_arg_oid(relation), rp_arg_text(join->seen),
					rp_arg_int8((int64) join->seen_xmin)};

	Assert(rp_join_is_writing());
	rp_catalog_execute(
		"UPDATE replp2p.join_pieces SET copied_from = $2, copied_xmin = $3 WHERE relation = $1",
		SPI_OK_UPDATE, args, lengthof(args));
}

void
rp_join_table_count(RpNode *node, const RpJoinTable *table, int64 rows)
{
	RpJoinProgress *state = node->join;

	LWLockAcquire(&state->lock, LW_EXCLUSIVE);
	state->tables_processed++;
	state->bytes_processed = Min(state->bytes_processed + table->bytes, state->bytes_total);
	state->rows_processed += rows;
	LWLockRelease(&state->lock);
}

/* Only the sum of the rows is ever read, so the first piece gets all. */
void
rp_join_plan_set_done(RpJoin *join)
{
	RpArg args[] = {rp_arg_text(join->seen), rp_arg_int8((int64) join->seen_xmin),
					rp_arg_int8(join->node->join->rows_processed)};

	Assert(rp_join_is_writing());
	rp_catalog_execute("UPDATE replp2p.join_pieces SET copied_from = $1, copied_xmin = $2,"
					   " rows = CASE piece WHEN (SELECT min(piece) FROM replp2p.join_pieces)"
					   " THEN $3::bigint ELSE 0 END",
					   SPI_OK_UPDATE, args, lengthof(args));
	rp_join_progress_load(join->node);
}

List *
rp_join_tables_of_other_donors(void)
{
	MemoryContext context = CurrentMemoryContext;
	RpCatalog catalog;
	List *found = NIL;
	uint64 n;

	rp_catalog_open(&catalog);
	n = rp_catalog_run(
		"SELECT relation, key_columns, pg_catalog.encode(donor_vector, 'hex'), donor_id,"
		" donor_relation, donor_file, pg_catalog.bool_and(copied_from IS NOT NULL)"
		" FROM replp2p.join_pieces JOIN replp2p.join_tables USING (relation)"
		" WHERE donor_id IS NOT NULL GROUP BY relation, key_columns, donor_vector, donor_id,"
		" donor_relation, donor_file",
		SPI_OK_SELECT, NULL, 0);
	for (uint64 i = 0; i < n; i++)
	{
		MemoryContext old = MemoryContextSwitchTo(context);
		RpJoinForeign *foreign = palloc(sizeof(RpJoinForeign));

		foreign->relation = DatumGetObjectId(rp_column(i, 1));
		foreign->key = TextDatumGetCString(rp_column(i, 2));
		foreign->vector = TextDatumGetCString(rp_column(i, 3));
		rp_column_bytes(i, 4, &foreign->donor, P2P_ID_SIZE);
		foreign->donor_oid = DatumGetObjectId(rp_column(i, 5));
		foreign->donor_file = DatumGetObjectId(rp_column(i, 6));
		foreign->complete = DatumGetBool(rp_column(i, 7));
		found = lappend(found, foreign);
		MemoryContextSwitchTo(old);
	}
	rp_catalog_close(&catalog);
	return found;
}

/* Read the current description of a table from the sponsor. */
static void
sponsor_table_read(RpJoin *join, Oid relation, RpJoinTable *table)
{
	P2pCopy *copy = palloc0(sizeof(P2pCopy));
	RpJoinRows *rows;

	copy->what = P2P_COPY_TABLES;
	strlcpy(copy->schema, get_namespace_name(get_rel_namespace(relation)), sizeof(copy->schema));
	strlcpy(copy->table, get_rel_name(relation), sizeof(copy->table));
	rows = rp_join_list_of(join, copy);
	if (rows->nrows != 1)
		ereport(ERROR, errcode(ERRCODE_UNDEFINED_TABLE),
				errmsg("table \"%s.%s\" no longer exists at the sponsor", copy->schema,
					   copy->table),
				errhint("The join is retried automatically."));
	table_read(rows, 0, table);
}

void
rp_join_table_to_sponsor(RpJoin *join, Oid relation, bool taken)
{
	RpCatalog catalog;
	RpJoinTable there;

	Assert(rp_join_is_writing());
	sponsor_table_read(join, relation, &there);
	rp_catalog_open(&catalog);
	{
		RpArg args[] = {rp_arg_oid(relation), rp_arg_oid(there.donor_oid),
						rp_arg_oid(there.donor_file)};

		rp_catalog_run("UPDATE replp2p.join_tables SET donor_id = NULL, donor_vector = NULL,"
					   " donor_relation = $2, donor_file = $3 WHERE relation = $1",
					   SPI_OK_UPDATE, args, lengthof(args));
	}
	if (!taken)
		table_copy_again(relation);
	rp_catalog_close(&catalog);
	if (taken)
		rp_join_table_set_renewed(join, relation);
}
