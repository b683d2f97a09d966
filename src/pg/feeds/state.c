/*
 * state.c
 *	  What a receiver stores about each partner: its position, its tables, and the waiting keys.
 *
 * The state must share the fate of the received rows: in the same commit, on each member, in a
 * join, in a rewind, and in a dump. So it is in ordinary replicated tables, which the first
 * add_partner() creates in a schema of their own (state_tables.c). Only the feed worker writes
 * them.
 *
 * A waiting key can have the values of the receiver's own columns (own_values.c). They are in
 * key_values, under the empty name, which no column has. So each release can write the table:
 *
 *	  {"id": "5", "": {"partner": "hq", "key": ["id"], "values": {"shelf": "B7"}}}
 */
#include "postgres.h"

#include "access/xact.h"
#include "catalog/pg_type.h"
#include "miscadmin.h"
#include "utils/array.h"
#include "utils/builtins.h"
#include "utils/lsyscache.h"
#include "utils/timestamp.h"

#include "feeds/state.h"
#include "feeds/state_tables.h"
#include "query/catalog.h"
#include "support/texts.h"
#include "wal/local_deletes.h"

/* A round asks again for at most this many waiting keys. */
#define WAITING_SAMPLE 1000

#define OF_TABLE " partner_id = $1 AND schema_name = $2 AND table_name = $3"
#define HAS_OWN_VALUES " key_values ? ''"

static const char *const state_tables[] = {"positions", "tables", "waiting"};

static const char *const causes[] = {
	[RP_WAITS_UNSETTLED] = "unsettled",    [RP_WAITS_DUPLICATE] = "duplicate",
	[RP_WAITS_FILTER] = "filter",          [RP_WAITS_REFERENCED] = "referenced",
	[RP_WAITS_PARTITION] = "no partition", [RP_WAITS_UNFIT] = NULL,
};

void
rp_feed_state_open(RpCatalog *catalog)
{
	rp_feed_state_owners_check();
	rp_catalog_open(catalog);
}

static uint64
state_execute(const char *sql, int expected, const RpArg *args, int nargs)
{
	rp_feed_state_owners_check();
	return rp_catalog_execute(sql, expected, args, nargs);
}

static RpArg
block_arg(P2pBlock block)
{
	return rp_arg_bytes(block.length > 0 ? (const void *) block.bytes : "", block.length);
}

static RpArg
name_arg(P2pBlock name)
{
	return rp_arg_name(rp_wire_string(name));
}

static P2pBlock
column_block(uint64 row, int column)
{
	const bytea *bytes = DatumGetByteaPP(rp_column(row, column));

	return rp_block_copy((P2pBlock) {(const uint8 *) VARDATA_ANY(bytes), VARSIZE_ANY_EXHDR(bytes)});
}

static P2pBlock
column_name(uint64 row, int column)
{
	return rp_wire_text(pstrdup(NameStr(*DatumGetName(rp_column(row, column)))));
}

static RpReceivedTable *
table_read(uint64 row)
{
	RpReceivedTable *table = palloc_object(RpReceivedTable);

	*table = (RpReceivedTable) {.schema = column_name(row, 1),
								.name = column_name(row, 2),
								.columns = column_block(row, 4),
								.phase = (RpTablePhase) DatumGetChar(rp_column(row, 6)),
								.repeats = DatumGetBool(rp_column(row, 7)),
								.started = DatumGetInt64(rp_column(row, 8)),
								.cursor = column_block(row, 9),
								.keys = column_block(row, 10)};
	rp_column_bytes(row, 3, table->digest, sizeof(table->digest));
	rp_column_bytes(row, 5, &table->own, sizeof(table->own));
	return table;
}

static int
names_compare(const RpReceivedTable *table, P2pBlock schema, P2pBlock name)
{
	int order = rp_blocks_compare(table->schema, schema);

	return order != 0 ? order : rp_blocks_compare(table->name, name);
}

static int
states_compare(const ListCell *a, const ListCell *b)
{
	const RpReceivedTable *second = lfirst(b);

	return names_compare(lfirst(a), second->schema, second->name);
}

/* The round is read first. If the tables are of a later one, the answer is discarded. */
RpReceiverState *
rp_feed_state_read(int64 partner_id)
{
	static RpStatement of_partner = {"SELECT round, position, stopped, stored_at"
									 " FROM " RP_FEEDS_SCHEMA ".positions WHERE partner_id = $1",
									 SPI_OK_SELECT, true};
	static RpStatement of_tables = {
		"SELECT schema_name, table_name, digest, columns, own_digest, phase, repeats, started,"
		" cursor, keys FROM " RP_FEEDS_SCHEMA ".tables WHERE partner_id = $1",
		SPI_OK_SELECT, true};
	RpReceiverState *state = palloc0_object(RpReceiverState);
	MemoryContext memory = CurrentMemoryContext;
	RpArg id = rp_arg_int8(partner_id);
	RpCatalog catalog;
	uint64 n;

	rp_feed_state_open(&catalog);
	n = rp_statement_run(&of_partner, &id, 1);
	MemoryContextSwitchTo(memory);
	if (n > 0)
		*state = (RpReceiverState) {DatumGetInt64(rp_column(0, 1)), column_block(0, 2),
									(P2pFeedReason) DatumGetInt32(rp_column(0, 3)),
									DatumGetTimestampTz(rp_column(0, 4))};
	n = n > 0 ? rp_statement_run(&of_tables, &id, 1) : 0;
	MemoryContextSwitchTo(memory);
	for (uint64 row = 0; row < n; row++)
		state->tables = lappend(state->tables, table_read(row));
	rp_catalog_close(&catalog);
	list_sort(state->tables, states_compare);
	return state;
}

RpReceivedTable *
rp_received_table_find(const List *tables, P2pBlock schema, P2pBlock name)
{
	for (int first = 0, end = list_length(tables); first < end;)
	{
		int middle = first + (end - first) / 2;
		int order = names_compare(list_nth(tables, middle), schema, name);

		if (order == 0)
			return list_nth(tables, middle);
		if (order < 0)
			first = middle + 1;
		else
			end = middle;
	}
	return NULL;
}

static void
table_store(int64 partner_id, const RpReceivedTable *table)
{
	static RpStatement upsert = {
		"INSERT INTO " RP_FEEDS_SCHEMA ".tables VALUES ($1, $2, $3, $4, $5, $6, $7, $8, $9, $10,"
		" $11) ON CONFLICT (partner_id, schema_name, table_name) DO UPDATE SET digest = $4,"
		" columns = $5, own_digest = $6, phase = $7, repeats = $8, started = $9, cursor = $10,"
		" keys = $11",
		SPI_OK_INSERT, true};
	RpArg args[] = {rp_arg_int8(partner_id),
					name_arg(table->schema),
					name_arg(table->name),
					rp_arg_bytes(table->digest, sizeof(table->digest)),
					block_arg(table->columns),
					rp_arg_bytes(&table->own, sizeof(table->own)),
					rp_arg_char((char) table->phase),
					rp_arg_bool(table->repeats),
					rp_arg_int8(table->started),
					block_arg(table->cursor),
					block_arg(table->keys)};

	(void) rp_statement_execute(&upsert, args, lengthof(args));
}

/* Run a DELETE on a table of the state, and return whether it has found rows. */
static bool
rows_delete(const char *table, const char *condition, const RpArg *args, int nargs)
{
	if (state_execute(psprintf("DELETE FROM " RP_FEEDS_SCHEMA ".%s WHERE %s", table, condition),
					  SPI_OK_DELETE, args, nargs) == 0)
		return false;
	rp_deletes_announce(rp_table_of(RP_FEEDS_SCHEMA, table));
	return true;
}

static void
table_forget(const char *state_table, int64 partner_id, const RpReceivedTable *table)
{
	RpArg args[] = {rp_arg_int8(partner_id), name_arg(table->schema), name_arg(table->name)};

	(void) rows_delete(state_table, OF_TABLE, args, lengthof(args));
}

void
rp_feed_state_store(int64 partner_id, RpReceiverState *state, const List *dropped)
{
	static RpStatement upsert = {"INSERT INTO " RP_FEEDS_SCHEMA
								 ".positions VALUES ($1, $2, $3, $4, now())"
								 " ON CONFLICT (partner_id) DO UPDATE"
								 " SET round = $2, position = $3, stopped = $4, stored_at = now()",
								 SPI_OK_INSERT, true};
	RpArg args[] = {rp_arg_int8(partner_id), rp_arg_int8(++state->round),
					block_arg(state->position), rp_arg_int4(state->stopped)};
	const ListCell *cell;

	(void) rp_statement_execute(&upsert, args, lengthof(args));
	foreach(cell, state->tables)
	{
		if (((RpReceivedTable *) lfirst(cell))->is_dirty)
			table_store(partner_id, lfirst(cell));
	}
	foreach(cell, dropped)
	{
		table_forget("tables", partner_id, lfirst(cell));
		table_forget("waiting", partner_id, lfirst(cell));
	}
}

#define OF_FORMER_ID "partner_id <> $1 AND key_values -> '' ->> 'partner' = $2"

void
rp_waiting_inherit(const RpPartner *partner)
{
	RpArg args[] = {rp_arg_int8(partner->id), rp_arg_text(partner->name)};

	if (state_execute("INSERT INTO " RP_FEEDS_SCHEMA ".waiting SELECT $1, schema_name, table_name,"
					  " key_hash, key, key_values, reason, since FROM " RP_FEEDS_SCHEMA ".waiting"
					  " WHERE " OF_FORMER_ID " ON CONFLICT DO NOTHING",
					  SPI_OK_INSERT, args, lengthof(args)) > 0)
		(void) rows_delete("waiting", OF_FORMER_ID, args, lengthof(args));
}

/* No table has an own digest of zeros, so the next request asks for its description. */
void
rp_feed_state_doubt(int64 partner_id, Oid table)
{
	static const RpOwnDigest none;
	RpArg args[] = {rp_arg_int8(partner_id), rp_arg_bytes(&none, sizeof(none)),
					rp_arg_name(get_namespace_name(get_rel_namespace(table))),
					rp_arg_name(get_rel_name(table))};

	if (state_execute("UPDATE " RP_FEEDS_SCHEMA ".tables SET own_digest = $2 WHERE partner_id = $1"
					  " AND ($4 IS NULL OR schema_name = $3 AND table_name = $4)",
					  SPI_OK_UPDATE, args, lengthof(args)) > 0)
		(void) state_execute("UPDATE " RP_FEEDS_SCHEMA ".positions SET round = round + 1"
							 " WHERE partner_id = $1",
							 SPI_OK_UPDATE, args, 1);
}

void
rp_feed_state_sweep(const RpFeedDefinitions *definitions)
{
	Datum *ids = palloc_array(Datum, list_length(definitions->partners) + 1);
	const ListCell *cell;
	RpArg receiving = {INT8ARRAYOID};
	int n = 0;

	foreach(cell, definitions->partners)
	{
		const RpPartner *partner = lfirst(cell);

		if (partner->feeds[RP_RECEIVE] == NIL)
			continue;
		ids[n++] = Int64GetDatum(partner->id);
		rp_waiting_inherit(partner);
	}
	receiving.value = PointerGetDatum(
		construct_array(ids, n, INT8OID, sizeof(int64), FLOAT8PASSBYVAL, TYPALIGN_DOUBLE));
	for (size_t i = 0; i < lengthof(state_tables); i++)
		(void) rows_delete(state_tables[i], "partner_id <> ALL ($1)", &receiving, 1);
}

List *
rp_waiting_sample(int64 partner_id, TimestampTz since, size_t most_bytes)
{
	static RpStatement query = {"SELECT schema_name, table_name, key FROM " RP_FEEDS_SCHEMA
								".waiting WHERE partner_id = $1 AND since > $2"
								" ORDER BY random() LIMIT " CppAsString2(WAITING_SAMPLE),
								SPI_OK_SELECT, true};
	RpArg args[] = {rp_arg_int8(partner_id), rp_arg_time(since)};
	MemoryContext memory = CurrentMemoryContext;
	List *keys = NIL;
	size_t bytes = 0;
	RpCatalog catalog;
	uint64 n;

	rp_feed_state_open(&catalog);
	n = rp_statement_run(&query, args, lengthof(args));
	MemoryContextSwitchTo(memory);
	for (uint64 row = 0; row < n && bytes < most_bytes; row++)
	{
		RpWaitingKey *key = palloc_object(RpWaitingKey);

		*key = (RpWaitingKey) {column_name(row, 1), column_name(row, 2), column_block(row, 3)};
		keys = lappend(keys, key);
		bytes += key->key.length;
	}
	rp_catalog_close(&catalog);
	return keys;
}

/* Return the names of the columns in the sender's key, as an array. */
static RpArg
key_names_arg(const RpFeedTable *table)
{
	List *names = NIL;

	for (int i = 0; i < table->nkeys; i++)
		names = lappend(names, unconstify(char *, table->columns[i].name));
	return (RpArg) {TEXTARRAYOID, rp_texts_array(names)};
}

bool
rp_waiting_add(const RpPartner *partner, const RpFeedTable *table, P2pBlock key,
			   const RpKeyWait *wait)
{
	static RpStatement upsert = {
		"INSERT INTO " RP_FEEDS_SCHEMA ".waiting AS w"
		" VALUES ($1, $2, $3, sha256($4), $4, jsonb_object($5::text[], $6::text[])"
		" || CASE $8 WHEN '' THEN '{}' ELSE jsonb_build_object('', jsonb_build_object("
		"'partner', $9, 'key', $10, 'values', nullif($8, '')::jsonb)) END, $7, now())"
		" ON CONFLICT (partner_id, schema_name, table_name, key_hash)"
		" DO UPDATE SET reason = $7, key_values = w.key_values || excluded.key_values"
		" WHERE w.reason <> $7 OR $8 <> ''",
		SPI_OK_INSERT, true};
	P2pReader r = rp_block_reader(key);
	List *names = NIL;
	List *values = NIL;

	Assert(wait->cause != RP_WAITS_NOT && (wait->cause != RP_WAITS_UNFIT || wait->reason != NULL));
	for (int i = 0; i < table->ncolumns; i++)
	{
		const RpFeedColumn *column = &table->columns[i];
		P2pBlock value = {NULL, 0};

		if (i < table->nkeys)
			p2p_get_feed_value(&r, &value);
		rp_wire_check(&r);
		if (value.bytes == NULL && i < table->nsent)
			continue;
		names = lappend(names, unconstify(char *, column->name));
		values =
			lappend(values, i < table->nkeys ? rp_wire_shown(value) : linitial(column->one->texts));
	}
	return rp_statement_execute(
			   &upsert,
			   (RpArg[]) {rp_arg_int8(partner->id),
						  name_arg(table->schema),
						  name_arg(table->name),
						  block_arg(key),
						  {TEXTARRAYOID, rp_texts_array(names)},
						  {TEXTARRAYOID, rp_texts_array(values)},
						  rp_arg_text(wait->cause == RP_WAITS_UNFIT ? wait->reason
																	: causes[wait->cause]),
						  rp_arg_text(wait->own_values != NULL ? wait->own_values : ""),
						  rp_arg_text(partner->name),
						  key_names_arg(table)},
			   10) > 0;
}

/* Fill in $1 to $3 for a table, and $4 with the keys. Returns false if none of them can wait. */
static bool
keys_args(int64 partner_id, const RpFeedTable *table, const List *keys, RpArg args[4])
{
	static RpStatement any = {"SELECT FROM " RP_FEEDS_SCHEMA ".waiting WHERE" OF_TABLE " LIMIT 1",
							  SPI_OK_SELECT, true};
	Datum *values;
	const ListCell *cell;

	args[0] = rp_arg_int8(partner_id);
	args[1] = name_arg(table->schema);
	args[2] = name_arg(table->name);
	if (keys == NIL || rp_statement_execute(&any, args, 3) == 0)
		return false;
	values = palloc_array(Datum, list_length(keys));
	foreach(cell, keys)
		values[foreach_current_index(cell)] = block_arg(*(P2pBlock *) lfirst(cell)).value;
	args[3] =
		(RpArg) {BYTEAARRAYOID, PointerGetDatum(construct_array(values, list_length(keys), BYTEAOID,
																-1, false, TYPALIGN_INT))};
	return true;
}

Bitmapset *
rp_waiting_find_unusual(int64 partner_id, const RpFeedTable *table, const List *keys)
{
	MemoryContext memory = CurrentMemoryContext;
	Bitmapset *found = NULL;
	RpCatalog catalog;
	RpArg args[4];
	uint64 n;

	if (!keys_args(partner_id, table, keys, args))
		return NULL;
	rp_feed_state_open(&catalog);
	n = rp_catalog_run("SELECT at::integer - 1 FROM unnest($4::bytea[]) WITH ORDINALITY u (k, at),"
					   " LATERAL (SELECT FROM " RP_FEEDS_SCHEMA ".waiting WHERE" OF_TABLE
					   " AND key_hash = sha256(k) AND (reason ^@ 'unfit' OR" HAS_OWN_VALUES
					   ") LIMIT 1) w",
					   SPI_OK_SELECT, args, lengthof(args));
	MemoryContextSwitchTo(memory);
	for (uint64 row = 0; row < n; row++)
		found = bms_add_member(found, DatumGetInt32(rp_column(row, 1)));
	rp_catalog_close(&catalog);
	return found;
}

char *
rp_waiting_own_values(int64 partner_id, const RpFeedTable *table, P2pBlock key)
{
	RpArg args[] = {rp_arg_int8(partner_id), name_arg(table->schema), name_arg(table->name),
					block_arg(key)};
	char *values =
		rp_catalog_text("SELECT concat((SELECT key_values -> '' ->> 'values' FROM " RP_FEEDS_SCHEMA
						".waiting WHERE" OF_TABLE " AND key_hash = sha256($4)))",
						args, lengthof(args));

	return values[0] != '\0' ? values : NULL;
}

bool
rp_waiting_remove(int64 partner_id, const RpFeedTable *table, const List *keys)
{
	RpArg args[4];

	return keys_args(partner_id, table, keys, args) &&
		   rows_delete("waiting", OF_TABLE " AND key_hash IN (SELECT sha256(k) FROM unnest($4) k)",
					   args, lengthof(args));
}

void
rp_waiting_clear(int64 partner_id, const RpReceivedTable *table)
{
	RpArg args[] = {rp_arg_int8(partner_id), name_arg(table->schema), name_arg(table->name)};

	(void) rows_delete("waiting", OF_TABLE " AND NOT" HAS_OWN_VALUES, args, lengthof(args));
}

void
rp_waiting_follow_key(int64 partner_id, const RpReceivedTable *table)
{
	RpArg args[] = {rp_arg_int8(partner_id),
					name_arg(table->schema),
					name_arg(table->name),
					{TEXTARRAYOID}};
	List *names = NIL;

	for (P2pReader r = rp_block_reader(table->columns); rp_wire_continues(&r);)
	{
		P2pFeedColumn column;

		p2p_get_feed_column(&r, &column);
		if (column.is_key)
			names = lappend(names, rp_wire_string(column.name));
	}
	args[3].value = rp_texts_array(names);
	(void) rows_delete("waiting", OF_TABLE " AND key_values -> '' -> 'key' <> to_jsonb($4)", args,
					   lengthof(args));
}

RpOldWaiting
rp_waiting_before(int64 partner_id, TimestampTz time)
{
	static RpStatement query = {"SELECT count(*), min(table_name::text), min(since)"
								" FROM " RP_FEEDS_SCHEMA ".waiting"
								" WHERE partner_id = $1 AND since < $2 HAVING count(*) > 0",
								SPI_OK_SELECT, true};
	RpArg args[] = {rp_arg_int8(partner_id), rp_arg_time(time)};
	MemoryContext memory = CurrentMemoryContext;
	RpOldWaiting old = {0};
	RpCatalog catalog;

	rp_feed_state_open(&catalog);
	if (rp_statement_run(&query, args, lengthof(args)) > 0)
		old = (RpOldWaiting) {DatumGetInt64(rp_column(0, 1)),
							  MemoryContextStrdup(memory, TextDatumGetCString(rp_column(0, 2))),
							  DatumGetTimestampTz(rp_column(0, 3))};
	rp_catalog_close(&catalog);
	return old;
}
