/*
 * displaced.c
 *	  Store displaced rows in the tables replp2p.displaced_rows and replp2p.displacing_rows.
 *
 * A displaced row is live data: the winner of its primary key, kept out of its table because a
 * greater row (one with a greater version) has the same value in another unique index, or because
 * it is an orphan. When apply changes its key, the displaced row counts as the existing row, with
 * its exact version.
 *
 * The column by_key has the key of that greater row. For an orphan it has an array: the name of the
 * foreign key, the missing value, and whether the table has a stand-in. So the table has the same
 * columns as in release 0.2.0, and a join can copy it between the two releases.
 *
 * Whether one row displaces another depends on their versions. The two may have to be compared
 * again years later, when the version index and the change logs have dropped both versions as
 * stable. So the tables keep them:
 *
 *	displaced_rows	 the version of each displaced row
 *	displacing_rows	 the version of each row that is in its user table, conflicts with a
 *					 displaced row and is greater: such a row is "pinned"
 *
 * Invariant: a row in a user table that has neither a version in the version index nor a pin is
 * less than every displaced row that it conflicts with. Two rules keep this true:
 *
 * - When a row is displaced, the same transaction pins the rows that displace it.
 * - When apply or a local client later writes a row that conflicts with a displaced one, its
 *   version is not dropped as stable (rp_droppable_seq in node/progress/progress.h) until
 *   displaced_follow.c has judged the table's displaced rows again, and has pinned the row if it is
 *   greater.
 *
 * Both tables belong to this node: they are not replicated. A join copies them. A key hash contains
 * the oid of the user table, which differs between nodes, so apply recomputes the hashes when it
 * starts. Apply also recomputes them when a table gets another key. An existing pin stores only the
 * former key, and is found by that key until the next walk (displaced_follow.c) replaces the pin.
 */
#include "postgres.h"

#include "access/htup_details.h"
#include "access/table.h"
#include "access/xact.h"
#include "catalog/pg_type.h"
#include "executor/executor.h"
#include "utils/array.h"
#include "utils/builtins.h"
#include "utils/datum.h"
#include "utils/guc.h"
#include "utils/lsyscache.h"
#include "utils/memutils.h"
#include "utils/rel.h"
#include "utils/resowner.h"

#include "conflict/displaced.h"
#include "conflict/unverified.h"
#include "node/progress/progress.h"
#include "node/progress/released.h"
#include "node/workers/worker.h"
#include "query/catalog.h"
#include "rows/key_hash.h"
#include "rows/keys.h"
#include "rows/row_body.h"
#include "rows/row_image.h"
#include "support/attempt.h"
#include "support/hash_table.h"
#include "support/pinned_settings.h"
#include "support/scratch.h"
#include "tables/dropped.h"
#include "tables/replica_identity.h"
#include "versions/key_index.h"
#include "versions/own_log.h"

static int sponsor_slot = RP_SELF; /* of the join that copied displaced rows; RP_SELF: none did */

static void table_rehash(Oid relid);
static RpArg arg_table(Oid relid);
static RpArg arg_json(Datum json);
static Datum row_json(RpOpenRelation *open, TupleTableSlot *row);
static P2pVersion version_write(const RpSlotVersion *version);
static RpSlotVersion version_read(uint64 row, int column);

void
rp_displaced_load(RpNode *node)
{
	RpCatalog catalog;
	ListCell *cell;
	uint64 n;

	rp_dropped_forget();
	rp_catalog_open(&catalog);
	n = rp_catalog_run("SELECT relation, key_hash, known_slot FROM replp2p.displaced_rows",
					   SPI_OK_SELECT, NULL, 0);
	for (uint64 i = 0; i < n; i++)
	{
		RpKeyHash hash;

		rp_column_bytes(i, 2, &hash, sizeof(hash));
		rp_displaced_filters_add(DatumGetObjectId(rp_column(i, 1)), hash);
		sponsor_slot = Max(sponsor_slot, DatumGetInt16(rp_column(i, 3)));
	}
	rp_catalog_close(&catalog);
	if (n > 0)
		rp_displaced_hold(node); /* a repair may have copied them */
	foreach(cell, rp_displaced_tables())
		rp_displaced_try(lfirst_oid(cell), table_rehash, "displaced rows");
}

bool
rp_displaced_follows(int slot)
{
	return slot == RP_SELF || slot == sponsor_slot;
}

/* Arguments of statements. */
static RpArg
arg_table(Oid relid)
{
	return (RpArg) {REGCLASSOID, ObjectIdGetDatum(relid), false};
}

static RpArg
arg_json(Datum json)
{
	return (RpArg) {JSONBOID, json, false};
}

#define ARG_HASH(hash) rp_arg_bytes(&(hash), sizeof(RpKeyHash))
#define ARGS_VERSION(v) \
	rp_arg_bytes(&(v).dot.origin.id, P2P_ID_SIZE), rp_arg_int4((int32) (v).dot.origin.epoch), \
		rp_arg_int8((int64) (v).dot.seq), rp_arg_int8((v).stamp)

/*
 * Convert a version to its form in the tables: with the origin instead of the slot, and all zero if
 * it is older than everything.
 */
static P2pVersion
version_write(const RpSlotVersion *version)
{
	return rp_version_of(rp_this_node(), version);
}

/* Read a version from four columns: node_id, epoch, seq, stamp. ERROR if its origin is unknown. */
static RpSlotVersion
version_read(uint64 row, int column)
{
	RpNode *node = rp_this_node();
	RpSlotVersion version = {0};
	P2pOrigin origin;
	int slot;

	rp_column_bytes(row, column, &origin.id, P2P_ID_SIZE);
	origin.epoch = (uint32) DatumGetInt32(rp_column(row, column + 1));
	version.seq = (uint64) DatumGetInt64(rp_column(row, column + 2));
	if (version.seq == 0)
		return version;
	version.stamp = DatumGetInt64(rp_column(row, column + 3));
	slot = rp_member_by_origin(node, &origin);
	if (slot < 0 && rp_released_find(node, &origin, NULL))
		return (RpSlotVersion) {0}; /* see apply/free_slots.c */
	if (slot < 0)
		ereport(ERROR, errcode(ERRCODE_DATA_CORRUPTED),
				errmsg("displaced row refers to an unknown node"),
				errhint("Check whether a table in schema replp2p was modified manually."));
	version.slot = (uint16) slot;
	return version;
}

/* Convert a row to jsonb, for people to read. Call this as the owner. */
static Datum
row_json(RpOpenRelation *open, TupleTableSlot *row)
{
	TupleDesc desc = RelationGetDescr(open->rel);
	RpImageColumn *columns = palloc_array(RpImageColumn, desc->natts);
	int n = rp_image_columns(desc, row, NULL, columns);

	/* a generated column can be the reason why the row is displaced */
	n += rp_image_generated(desc, row, columns + n);
	return rp_image_json(columns, n);
}

/* The same for its key. */
static Datum
key_json(RpOpenRelation *open, TupleTableSlot *row)
{
	RpImageColumn columns[INDEX_MAX_KEYS];

	slot_getallattrs(row);
	for (int k = 0; k < open->map->nkeys; k++)
	{
		int a = open->map->key_attnos[k];
		Form_pg_attribute att = TupleDescAttr(RelationGetDescr(open->rel), a);

		columns[k] = (RpImageColumn) {NameStr(att->attname), att->atttypid, row->tts_values[a],
									  row->tts_isnull[a]};
	}
	return rp_image_json(columns, open->map->nkeys);
}

RpDisplacer
rp_displacer_of(RpOpenRelation *open, TupleTableSlot *row, const RpSlotVersion *version)
{
	return (RpDisplacer) {key_json(open, row), rp_key_hash(open->map, row), *version};
}

/* SQL: the column by_key, from the numbers of the parameters of ARGS_DISPLACER. */
#define BY_KEY(key, name, has_stand_in) \
	"CASE WHEN $" #name " IS NULL THEN $" #key " ELSE jsonb_build_array($" #name ", $" #key \
	", $" #has_stand_in ") END"
#define ARGS_DISPLACER(by) \
	arg_json((by)->key), rp_arg_text((by)->foreign_key), rp_arg_bool((by)->has_stand_in), \
		ARG_HASH((by)->hash)

void
rp_displaced_put(RpApplyTransaction *txn, RpOpenRelation *open, TupleTableSlot *row,
				 const RpSlotVersion *version, const RpDisplacer *by)
{
	RpKeyHash hash = rp_key_hash(open->map, row);
	P2pVersion v = version_write(version);
	P2pVersion b = version_write(&by->version);
	bytea *image = rp_rowbody_encode(open, row, false);
	RpArg args[] = {
		arg_table(open->map->relid),
		ARG_HASH(hash),
		arg_json(key_json(open, row)),
		arg_json(row_json(open, row)),
		{BYTEAOID, PointerGetDatum(image), false},
		ARGS_VERSION(v),
		ARGS_VERSION(b),
		rp_arg_int8((int64) rp_own_log_seq()),
		ARGS_DISPLACER(by),
	};
	static RpStatement insert = {
		"INSERT INTO replp2p.displaced_rows AS d (relation, key_hash, key, row_data, image,"
		" node_id, epoch, seq, stamp, by_node_id, by_epoch, by_seq, by_stamp, known_seq,"
		" by_key, by_key_hash)"
		" VALUES ($1, $2, $3, $4, $5, $6, $7, $8, $9, $10, $11, $12, $13, $14,"
		" " BY_KEY(
			15, 16,
			17) ", $18)"
				" ON CONFLICT (relation, key_hash) DO UPDATE SET displaced_at = "
				"excluded.displaced_at,"
				" key = excluded.key, row_data = excluded.row_data, image = excluded.image,"
				" node_id = excluded.node_id, epoch = excluded.epoch,"
				" seq = excluded.seq, stamp = excluded.stamp,"
				" by_key = excluded.by_key, by_key_hash = excluded.by_key_hash,"
				" by_node_id = excluded.by_node_id,"
				" by_epoch = excluded.by_epoch, by_seq = excluded.by_seq,"
				" by_stamp = excluded.by_stamp, known_seq = excluded.known_seq, known_slot = 0",
		SPI_OK_INSERT};

	rp_statement_execute(&insert, args, lengthof(args));
	rp_displaced_filters_add(open->map->relid, hash);
	rp_displaced_hold(txn->node);
}

void
rp_displaced_hold(RpNode *node)
{
	rp_progress_write_begin(node);
	if (node->progress->displaced != RP_DISPLACED_SOME)
	{
		node->progress->displaced = RP_DISPLACED_SOME;
		for (int slot = 0; slot < RP_MAX_MEMBERS; slot++)
			node->progress->origins[slot].rechecked_seq = 0;
	}
	rp_progress_write_end(node);
}

void
rp_displaced_set_by(RpOpenRelation *open, const RpDisplacedRow *row, const RpDisplacer *by)
{
	P2pVersion b = version_write(&by->version);
	RpArg args[] = {arg_table(open->map->relid), ARG_HASH(row->hash), ARGS_DISPLACER(by),
					ARGS_VERSION(b)};
	static RpStatement update = {
		"UPDATE replp2p.displaced_rows SET by_key = " BY_KEY(
			3, 4, 5) ","
					 " by_key_hash = $6, by_node_id = $7, by_epoch = $8, by_seq = $9,"
					 " by_stamp = $10 WHERE relation = $1 AND key_hash = $2",
		SPI_OK_UPDATE};

	/* the rows of one transaction share a version */
	if (memcmp(&by->hash, &row->by_hash, sizeof(RpKeyHash)) != 0 ||
		rp_slot_version_compare(&by->version, &row->by_version) != 0)
		rp_statement_execute(&update, args, lengthof(args));
}

void
rp_displaced_pin(RpOpenRelation *open, TupleTableSlot *row, const RpSlotVersion *version)
{
	static RpStatement insert = {
		"INSERT INTO replp2p.displacing_rows AS d"
		" (relation, key_hash, key_image, node_id, epoch, seq, stamp)"
		" VALUES ($1, $2, $3, $4, $5, $6, $7)"
		" ON CONFLICT (relation, key_hash) DO UPDATE SET key_image = excluded.key_image,"
		" node_id = excluded.node_id, epoch = excluded.epoch,"
		" seq = excluded.seq, stamp = excluded.stamp"
		" WHERE (d.stamp, d.node_id, d.epoch, d.seq)"
		" <> (excluded.stamp, excluded.node_id, excluded.epoch, excluded.seq)",
		SPI_OK_INSERT};
	RpKeyHash hash = rp_key_hash(open->map, row);
	P2pVersion v = version_write(version);
	bytea *image;

	if (version->seq == 0)
		return; /* older than everything: never greater than a displaced row */
	rp_displaced_note_pin(open->map->relid, hash);
	image = rp_rowbody_encode(open, row, true);
	{
		RpArg args[] = {
			arg_table(open->map->relid),
			ARG_HASH(hash),
			{BYTEAOID, PointerGetDatum(image), false},
			ARGS_VERSION(v),
		};

		rp_statement_execute(&insert, args, lengthof(args));
	}
}

void
rp_displaced_pin_renew(RpOpenRelation *open, TupleTableSlot *row, const RpSlotVersion *version)
{
	static RpStatement update = {
		"UPDATE replp2p.displacing_rows SET node_id = $3, epoch = $4, seq = $5, stamp = $6"
		" WHERE relation = $1 AND key_hash = $2"
		" AND (stamp, node_id, epoch, seq) <> ($6, $3, $4, $5)",
		SPI_OK_UPDATE};
	RpKeyHash hash = rp_key_hash(open->map, row);
	P2pVersion v = version_write(version);
	RpArg args[] = {arg_table(open->map->relid), ARG_HASH(hash), ARGS_VERSION(v)};

	if (rp_displaced_may_be_pinned(open->map->relid, hash))
		rp_statement_execute(&update, args, lengthof(args));
}

bool
rp_displaced_pin_find(RpOpenRelation *open, TupleTableSlot *row, RpSlotVersion *version)
{
	static RpStatement select = {"SELECT node_id, epoch, seq, stamp FROM replp2p.displacing_rows"
								 " WHERE relation = $1 AND key_hash = $2",
								 SPI_OK_SELECT};
	RpRelationMap *maps[] = {open->map, rp_former_key(open->map->relid)};
	bool found = false;

	if (!rp_displaced_may_be_in_table(open->map->relid))
		return false;
	for (size_t i = 0; i < lengthof(maps) && maps[i] != NULL && !found; i++)
	{
		RpKeyHash hash = rp_key_hash(maps[i], row);
		RpArg args[] = {arg_table(open->map->relid), ARG_HASH(hash)};
		RpCatalog catalog;

		rp_catalog_open(&catalog);
		found = rp_statement_run(&select, args, lengthof(args)) > 0;
		if (found)
			*version = version_read(0, 1);
		rp_catalog_close(&catalog);
	}
	return found;
}

/* Decode the displaced row with this hash into `out`. Returns false if there is none. */
static bool
row_fetch(RpOpenRelation *open, RpKeyHash hash, RpSlotVersion *version, TupleTableSlot *out)
{
	static RpStatement select = {
		"SELECT image, node_id, epoch, seq, stamp FROM replp2p.displaced_rows"
		" WHERE relation = $1 AND key_hash = $2",
		SPI_OK_SELECT};
	RpArg args[] = {arg_table(open->map->relid), ARG_HASH(hash)};
	MemoryContext caller = CurrentMemoryContext;
	RpCatalog catalog;
	bytea *image = NULL;

	rp_catalog_open(&catalog);
	if (rp_statement_run(&select, args, lengthof(args)) > 0)
	{
		MemoryContext old = MemoryContextSwitchTo(caller);

		image = DatumGetByteaPCopy(rp_column(0, 1));
		MemoryContextSwitchTo(old);
		*version = version_read(0, 2);
	}
	rp_catalog_close(&catalog);
	if (image != NULL)
		rp_rowbody_decode(open, image, out);
	return image != NULL;
}

bool
rp_displaced_find(RpOpenRelation *open, TupleTableSlot *key, RpSlotVersion *version,
				  TupleTableSlot *out)
{
	RpKeyHash hash;

	if (!rp_displaced_may_be_in_table(open->map->relid))
		return false;
	hash = rp_key_hash(open->map, key);
	return rp_displaced_may_have_key(hash) && row_fetch(open, hash, version, out);
}

void
rp_displaced_read(RpOpenRelation *open, const RpDisplacedRow *row, TupleTableSlot *out)
{
	RpSlotVersion version;

	if (!row_fetch(open, row->hash, &version, out) ||
		rp_slot_version_compare(&version, &row->version) != 0)
		ereport(ERROR, errcode(ERRCODE_LOCK_NOT_AVAILABLE),
				errmsg("a displaced row of table \"%s\" was changed concurrently",
					   RelationGetRelationName(open->rel)),
				errhint("This is retried automatically."));
	/* a join copies the image, so that can be damaged */
	if (open->map->has_key && !rp_key_is_complete(open->map, out))
		ereport(ERROR, errcode(ERRCODE_DATA_CORRUPTED),
				errmsg("malformed image of a displaced row"), errdetail("Its key is incomplete."),
				errhint("Check whether a table in schema replp2p was modified manually."));
}

void
rp_displaced_drop(RpApplyTransaction *txn, RpOpenRelation *open, TupleTableSlot *key)
{
	RpKeyHash hash = rp_key_hash(open->map, key);

	if (rp_displaced_may_have_key(hash))
		rp_displaced_forget(open->map->relid, hash);
}

void
rp_displaced_forget(Oid relid, RpKeyHash hash)
{
	static RpStatement delete = {
		"DELETE FROM replp2p.displaced_rows WHERE relation = $1 AND key_hash = $2", SPI_OK_DELETE};
	RpArg args[] = {arg_table(relid), ARG_HASH(hash)};

	rp_displaced_touch_hash(relid, hash); /* its pins may not be needed any more */
	rp_statement_execute(&delete, args, lengthof(args));
}

bool
rp_displaced_is_news(const RpDisplacedRow *row, const RpSlotVersion *version)
{
	/* a join copied the row before any client wrote here */
	return row->known_slot == version->slot ? version->seq > row->known_seq
											: version->slot == RP_SELF;
}

/* The same in SQL, for a version in the arguments $4 (seq) and $6 (slot). */
#define IS_NEWS "CASE known_slot WHEN $6 THEN known_seq < $4 ELSE $6 = 0 END"

void
rp_displaced_forget_older(Oid relid, const RpKeyHash *hash, const RpSlotVersion *version)
{
	static RpStatement delete_row = {
		"DELETE FROM replp2p.displaced_rows WHERE relation = $1"
		" AND (stamp, node_id, epoch, seq) < ($5, $2, $3, $4) AND " IS_NEWS " AND key_hash = $7",
		SPI_OK_DELETE};
	static RpStatement delete_rows = {
		"DELETE FROM replp2p.displaced_rows WHERE relation = $1"
		" AND (stamp, node_id, epoch, seq) < ($5, $2, $3, $4) AND " IS_NEWS,
		SPI_OK_DELETE};
	P2pVersion v = version_write(version);
	RpArg args[] = {
		arg_table(relid),
		ARGS_VERSION(v),
		rp_arg_int4(version->slot),
		rp_arg_bytes(hash, sizeof(RpKeyHash)),
	};
	RpCatalog catalog;

	rp_catalog_open(&catalog);
	if (hash != NULL)
		rp_statement_run(&delete_row, args, lengthof(args));
	else
		rp_statement_run(&delete_rows, args, lengthof(args) - 1);
	rp_catalog_close(&catalog);
}

void
rp_displaced_truncate(RpApplyTransaction *txn, Oid relid)
{
	RpArg args[] = {arg_table(relid), ARGS_VERSION(txn->version)};

	if (!rp_displaced_may_be_in_table(relid))
		return;
	rp_displaced_touch(relid);
	rp_catalog_execute("DELETE FROM replp2p.displaced_rows WHERE relation = $1"
					   " AND (stamp, node_id, epoch, seq) <= ($5, $2, $3, $4)",
					   SPI_OK_DELETE, args, lengthof(args));
}

#define SELECT_ROWS \
	"SELECT key_hash, by_key_hash, node_id, epoch, seq, stamp, by_node_id, by_epoch, by_seq," \
	" by_stamp, known_seq, known_slot, by_key -> 2 = 'true' IS TRUE FROM replp2p.displaced_rows" \
	" WHERE relation = $1"

/* Run a statement that begins with SELECT_ROWS, and return its RpDisplacedRow. */
static List *
rows_select(RpStatement *select, const RpArg *args, int nargs, bool is_ordered)
{
	MemoryContext caller = CurrentMemoryContext;
	RpCatalog catalog;
	List *rows = NIL;
	uint64 n;

	rp_catalog_open(&catalog);
	/*
	 * The index displaced_rows_version has the order of a list, but without statistics the planner
	 * would sort all rows to return these few.
	 */
	if (is_ordered)
		rp_setting_override("enable_sort", "off");
	n = rp_statement_run(select, args, nargs);
	for (uint64 i = 0; i < n; i++)
	{
		MemoryContext old = MemoryContextSwitchTo(caller);
		RpDisplacedRow *row = palloc0_object(RpDisplacedRow);

		rp_column_bytes(i, 1, &row->hash, sizeof(RpKeyHash));
		rp_column_bytes(i, 2, &row->by_hash, sizeof(RpKeyHash));
		row->version = version_read(i, 3);
		row->by_version = version_read(i, 7);
		row->known_seq = (uint64) DatumGetInt64(rp_column(i, 11));
		row->known_slot = DatumGetInt16(rp_column(i, 12));
		row->has_stand_in = DatumGetBool(rp_column(i, 13));
		rows = lappend(rows, row);
		MemoryContextSwitchTo(old);
	}
	rp_catalog_close(&catalog);
	return rows;
}

List *
rp_displaced_get(Oid relid, RpKeyHash hash)
{
	static RpStatement select = {SELECT_ROWS " AND key_hash = $2", SPI_OK_SELECT};
	RpArg args[] = {arg_table(relid), ARG_HASH(hash)};

	return rows_select(&select, args, lengthof(args), false);
}

List *
rp_displaced_list(Oid relid, const RpDisplacedRow *after, int limit)
{
	static RpStatement select = {
		SELECT_ROWS
		" AND (stamp, node_id, epoch, seq, key_hash) < ($5, $2, $3, $4, $6)"
		" ORDER BY stamp DESC, node_id DESC, epoch DESC, seq DESC, key_hash DESC LIMIT $7",
		SPI_OK_SELECT};
	/* no version has the greatest stamp, so all rows sort after this one */
	P2pVersion v = after ? version_write(&after->version) : (P2pVersion) {.stamp = PG_INT64_MAX};
	RpKeyHash hash = after ? after->hash : (RpKeyHash) {0};
	RpArg args[] = {
		arg_table(relid),
		ARGS_VERSION(v),
		ARG_HASH(hash),
		rp_arg_int4(limit),
	};

	return rows_select(&select, args, lengthof(args), true);
}

/* Return the map for reading of a table that is described by its own key. */
static RpRelationMap *
map_of_key(Relation rel)
{
	P2pRelation described = {0};
	TupleDesc desc = RelationGetDescr(rel);
	Bitmapset *key = rp_relation_key(rel);

	strlcpy(described.schema, get_namespace_name(RelationGetNamespace(rel)), P2P_NAME_SIZE);
	strlcpy(described.name, RelationGetRelationName(rel), P2P_NAME_SIZE);
	described.columns = palloc0_array(P2pColumn, Max(desc->natts, 1));
	for (int a = 0; a < desc->natts; a++)
	{
		Form_pg_attribute att = TupleDescAttr(desc, a);
		P2pColumn *column = &described.columns[described.ncolumns];

		if (att->attisdropped || !bms_is_member(a + 1, key))
			continue;
		strlcpy(column->name, NameStr(att->attname), P2P_NAME_SIZE);
		column->flags = P2P_COLUMN_KEY;
		described.ncolumns++;
	}
	return rp_relation_map_for_reading(&described, NULL, TopTransactionContext);
}

RpOpenRelation *
rp_displaced_open_any(Oid relid)
{
	Relation rel = try_table_open(relid, RowExclusiveLock);
	RpRelationMap *map;

	if (rel == NULL)
		return NULL;
	map = map_of_key(rel);
	table_close(rel, NoLock);
	return OidIsValid(map->relid) ? rp_relation_open(map) : NULL;
}

RpOpenRelation *
rp_displaced_open(Oid relid)
{
	RpOpenRelation *open = rp_displaced_open_any(relid);

	if (open == NULL || open->map->has_key)
		return open;
	rp_relation_close(open);
	return NULL;
}

void
rp_displaced_rekey(Oid relid)
{
	rp_displaced_touch(relid);
	if (rp_displaced_may_be_in_table(relid))
		rp_displaced_try(relid, table_rehash, "the displaced rows");
}

RpRelationMap *
rp_displaced_map(Oid relid)
{
	Relation rel = RelationIdGetRelation(relid);
	RpRelationMap *map;

	if (rel == NULL)
		return NULL;
	map = map_of_key(rel);
	RelationClose(rel);
	return OidIsValid(map->relid) && map->has_key ? map : NULL;
}

/*
 * Recompute the key hashes of a table: a join copies them from a node where the table has another
 * oid. If several rows now have the same key, only the greatest is kept.
 */
static void
table_rehash(Oid relid)
{
	static const char *const places[][2] = {
		{"displaced_rows", "image"},
		{"displacing_rows", "key_image"},
	};
	RpRelationMap *map = rp_displaced_map(relid);
	TupleTableSlot *key = map != NULL ? MakeSingleTupleTableSlot(map->desc, &TTSOpsVirtual) : NULL;

	for (size_t i = 0; map != NULL && i < lengthof(places); i++)
	{
		RpArg table[] = {arg_table(relid)};
		RpCatalog catalog;
		SPITupleTable *rows;
		uint64 n;

		rp_catalog_open(&catalog);
		n = rp_catalog_run(psprintf("SELECT key_hash, %s FROM replp2p.%s WHERE relation = $1"
									" ORDER BY stamp, node_id, epoch, seq",
									places[i][1], places[i][0]),
						   SPI_OK_SELECT, table, lengthof(table));
		rows = SPI_tuptable;
		for (uint64 row = 0; row < n; row++)
		{
			RpKeyHash from;
			RpKeyHash to;
			RpScratch scratch;

			SPI_tuptable = rows;
			rp_column_bytes(row, 1, &from, sizeof(from));
			scratch = rp_scratch_begin();
			to = rp_rowbody_key_hash(map, DatumGetByteaPP(rp_column(row, 2)), key);
			if (!rp_key_is_complete(map, key)) /* a pin lacks new columns of the key */
				to = from;
			rp_scratch_end(scratch);
			rp_displaced_filters_add(relid, to);
			if (from.h1 != to.h1 || from.h2 != to.h2)
			{
				RpArg args[] = {arg_table(relid), ARG_HASH(to), ARG_HASH(from)};

				rp_catalog_run(
					psprintf("DELETE FROM replp2p.%s WHERE relation = $1 AND key_hash = $2",
							 places[i][0]),
					SPI_OK_DELETE, args, 2);
				rp_catalog_run(
					psprintf(
						"UPDATE replp2p.%s SET key_hash = $2 WHERE relation = $1 AND key_hash = $3",
						places[i][0]),
					SPI_OK_UPDATE, args, lengthof(args));
			}
		}
		rp_catalog_close(&catalog);
	}
	if (key != NULL)
		ExecDropSingleTupleTableSlot(key);
}

/* One call of rp_displaced_try(). */
typedef struct Load
{
	void (*function)(Oid relid);
	Oid relid;
} Load;

static void
load_run(void *arg)
{
	((Load *) arg)->function(((Load *) arg)->relid);
}

void
rp_displaced_try(Oid relid, void (*load)(Oid relid), const char *what)
{
	ErrorData *error = rp_attempt_if(load_run, &(Load) {load, relid}, rp_is_no_cancellation);

	if (error == NULL)
		return;
	rp_unverified_add(relid);
	ereport(WARNING,
			errmsg("could not read %s of table \"%s\": %s", what, get_rel_name(relid),
				   rp_is_no_cancellation(error->sqlerrcode) ? error->message
															: "code of its owner took too long"),
			errhint("Revert the last change to the table, and restart the server."));
}

void
rp_displaced_unpin(Oid relid, HTAB *used)
{
	ArrayBuildState *hashes = initArrayResult(BYTEAOID, CurrentMemoryContext, true);
	RpArg args[] = {arg_table(relid), {BYTEAARRAYOID}};
	HASH_SEQ_STATUS scan;
	const RpKeyHash *hash;

	hash_seq_init(&scan, used);
	while ((hash = hash_seq_search(&scan)) != NULL)
		(void) accumArrayResult(hashes, ARG_HASH(*hash).value, false, BYTEAOID,
								CurrentMemoryContext);
	args[1].value = makeArrayResult(hashes, CurrentMemoryContext);
	/* not a kept plan: only an array that the planner knows is searched by hash */
	(void) rp_catalog_execute("DELETE FROM replp2p.displacing_rows WHERE relation = $1"
							  " AND key_hash <> ALL ($2)",
							  SPI_OK_DELETE, args, lengthof(args));
}
