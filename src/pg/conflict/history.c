/*
 * history.c
 *	  The table behind the view conflicts. It has one row for each conflict, with images of both
 *	  sides. The transaction that resolves a conflict writes its row.
 *
 * Each node has its own history, and no conflict is resolved with its help. Its size is limited by
 * age (replp2p.conflict_history_days) and by rows (replp2p.conflict_history_rows). Apply prunes it
 * every minute, and sooner if more than a tenth of the row limit has been written since. Rows that
 * a join has replaced are removed only by age: they may be nowhere else, and later conflicts must
 * not push them out.
 *
 * The column unsent is set while an entry waits for acknowledge_conflicts(), and no such entry is
 * removed. Besides the replaced rows, these are the rows that a DROP or TRUNCATE had not seen
 * (apply/write/lost_rows.c). Their message is the name of the table, by which health() counts them.
 * A row of a dropped table has no relation, so that only roles which may read everything see it.
 * An insert that another row has replaced (lost_inserts.c) waits likewise. An application can cause
 * any number of those, so only the latest stay, up to rp_lost_inserts_limit().
 *
 * A removed parent is the only copy of the row that brings its orphans back. So it stays while any
 * orphan lacks a row of its table. The same limit applies.
 *
 * The column relationship compares the incoming change with the version that it met here. It is
 * "concurrent" if the origin of the change had not seen that version, otherwise "after". It cannot
 * be "before", because delivery is causal: no version here has the incoming change in its past. Two
 * changes of one key are a conflict only if they are concurrent. Two rows that conflict in a unique
 * value are recorded with either relationship. Skipped changes, which apply/fail/failed_changes.c
 * records, have no relationship. Nor do rows that a join has replaced
 * (join/differences/differences.c).
 *
 * Images are built as the owner of the table, because casts from its types to json may run any
 * user's functions. An ordinary conflict has packed rows in their place (rows/packed_rows.c).
 *
 * Called by apply/write/key.c, tracked.c and unique.c, within the transaction that is being
 * applied, and by a join.
 */
#include "postgres.h"

#include "catalog/pg_type.h"
#include "executor/executor.h"
#include "utils/builtins.h"
#include "utils/lsyscache.h"
#include "utils/rel.h"

#include "p2p_batch.h"

#include "conflict/history.h"
#include "conflict/history_table.h"
#include "conflict/lost_inserts.h"
#include "node/subjects/conflict_counts.h"
#include "node/workers/worker.h"
#include "query/catalog.h"
#include "rights/owner.h"
#include "rows/packed_rows.h"
#include "rows/row_body.h"
#include "rows/row_image.h"
#include "support/attempt.h"
#include "support/pinned_settings.h"
#include "support/settings.h"
#include "tables/replica_identity.h"
#include "versions/key_index.h"

/* Prune early when the row limit divided by this number has been written since the last pruning. */
#define PRUNE_FRACTION 10
/* To prune costs as much as several conflicts. */
#define PRUNE_LEAST 100
/* So many lost inserts are kept even if the history is switched off. */
#define LEAST_LOST_INSERTS 100

/*
 * What one side of a conflict was: a row, even if its image is too large to be kept, or a delete.
 */
#define SIDE_ROW 'r'
#define SIDE_DELETE 'd'

/* SQL: the entry is no parent that an orphan may lack. The subquery runs only for a parent. */
#define IS_NO_NEEDED_PARENT \
	"CASE WHEN conflict_type = '" RP_PARENT_REMOVED_TYPE "' THEN relation NOT IN (" \
	" SELECT unnest(confrelid || ARRAY(SELECT relid::oid FROM pg_partition_tree(confrelid)))" \
	" FROM pg_constraint WHERE contype = 'f' AND conname IN (SELECT (by_key ->> 0)::name" \
	" FROM replp2p.displaced_rows)) ELSE true END"

/* Rows written since the history was last pruned. */
static int64 unpruned = 0;

static bool loses_to_truncate(const RpApplyTransaction *txn, const RpConflictRecord *record);
static void conflict_insert(RpApplyTransaction *txn, const RpConflictRecord *record, bool awaits);
static const char *relationship_of(RpApplyTransaction *txn, const RpSlotVersion *local);
static void history_prune(void);

/* Set the two parameters of an image; only the first if exact is negative. */
static void
args_set_image(const RpRowImage *image, RpArg *args, int json, int exact)
{
	args[json] = (RpArg) {JSONBOID, image->json, !image->present};
	if (exact >= 0)
		args[exact] = (RpArg) {TEXTARRAYOID, image->exact, image->exact == (Datum) 0};
}

/* Set the three parameters of a version, to NULL if none is true. */
static void
args_set_version(const RpSlotVersion *version, bool none, RpArg *args, int slot)
{
	args[slot] = (RpArg) {INT4OID, Int32GetDatum(version->slot), none};
	args[slot + 1] = (RpArg) {INT8OID, Int64GetDatum((int64) version->seq), none};
	args[slot + 2] = (RpArg) {INT8OID, Int64GetDatum(version->stamp), none};
}

static char *
table_name(Oid relid)
{
	return quote_qualified_identifier(get_namespace_name(get_rel_namespace(relid)),
									  get_rel_name(relid));
}

/* Return the parameter for the column unsent of a lost row. */
static RpArg
arg_awaits(bool awaits_acknowledgement)
{
	return rp_arg_bytes(awaits_acknowledgement ? "" : NULL, 0);
}

/* Return whether an incoming insert has lost to the row of its key. */
static bool
is_replaced_insert(const RpConflictRecord *record)
{
	return record->conflict == P2P_INSERT_EXISTS && !record->incoming_wins &&
		   record->message == NULL && record->local_row != NULL &&
		   record->remote_row == record->open->incoming;
}

void
rp_conflict_record(RpApplyTransaction *txn, const RpConflictRecord *record)
{
	RpConflictRecord named = *record;
	bool awaits;

	if (named.type == NULL)
		named.type = p2p_conflict_name(record->conflict);
	named.is_truncated |= loses_to_truncate(txn, record);
	if (named.is_truncated)
	{
		named.type = RP_TABLE_TRUNCATED_TYPE;
		named.message = table_name(record->open->map->relid);
	}
	awaits = named.is_truncated && (record->incoming_wins || record->remote_row != NULL);
	if (!named.is_truncated && is_replaced_insert(record) &&
		rp_insert_is_lost(txn, record->open, record->local_row))
	{
		awaits = true;
		named.message = table_name(record->open->map->relid);
	}
	if (awaits || rp_conflict_history_rows > 0 || strcmp(named.type, RP_PARENT_REMOVED_TYPE) == 0)
		conflict_insert(txn, &named, awaits);
	rp_conflict_count(txn->node, record->open->map->relid, named.type,
					  !record->is_serial && !record->none_lost);
	txn->conflicts++;
	/* the apply worker must not meet rows of the history that a parallel worker has locked */
	if (rp_apply_may(txn)->has_worker_state && !named.is_truncated &&
		++unpruned > Max(rp_conflict_history_rows / PRUNE_FRACTION, PRUNE_LEAST))
		history_prune();
}

/* Return whether a TRUNCATE has overruled a change, whatever was written to its key since. */
static bool
loses_to_truncate(const RpApplyTransaction *txn, const RpConflictRecord *record)
{
	RpSlotVersion truncated;

	return !record->incoming_wins && !record->none_lost &&
		   rp_keyindex_tombstone(record->open->map->relid, (RpKeyHash) {0}, &truncated) &&
		   (rp_slot_version_compare(&truncated, &txn->slot_version) > 0 ||
			(record->conflict == P2P_UPDATE_DELETED &&
			 rp_slot_version_compare(&truncated, &record->local) == 0));
}

/*
 * Choose the columns of the rows of a conflict. An incoming row has only the values that were
 * received: it lacks columns that do not exist at the origin, and values that were not sent.
 */
static void
rows_choose(const RpConflictRecord *record, RpRowToPack *rows)
{
	const RpOpenRelation *open = record->open;
	const RpRelationMap *map = open->map;
	bool *not_sent = palloc_array(bool, Max(map->natts, 1));
	bool *not_key = memset(palloc_array(bool, Max(map->natts, 1)), true, map->natts);

	for (int a = 0; a < map->natts; a++)
		not_sent[a] = !open->given[a] || open->unavailable[a];
	for (int k = 0; k < map->nkeys; k++)
		not_key[map->key_attnos[k]] = false;
	rows[RP_PACKED_KEY].slot = record->key;
	rows[RP_PACKED_LOCAL].slot = record->local_row;
	rows[RP_PACKED_REMOTE].slot = record->remote_row;
	rows[RP_PACKED_APPLIED].slot = record->applied_row;
	for (int r = 0; r < RP_PACKED_ROWS; r++)
		rows[r].leave_out = rows[r].slot == open->incoming ? not_sent : NULL;
	if (map->has_key)
		rows[RP_PACKED_KEY].leave_out = not_key;
}

/* Set the images of the rows in args. Those that a TRUNCATE has removed may be larger. */
static void
images_set(const RpConflictRecord *record, const RpRowToPack *rows, RpArg *args)
{
	static const int json_columns[] = {RP_HISTORY_KEY, RP_HISTORY_LOCAL_ROW, RP_HISTORY_REMOTE_ROW,
									   RP_HISTORY_APPLIED_ROW};
	TupleDesc desc = RelationGetDescr(record->open->rel);
	RpImageColumn *columns = palloc_array(RpImageColumn, Max(desc->natts, 1));

	for (int r = 0; r < RP_PACKED_ROWS; r++)
	{
		RpRowImage image;

		if (TupIsNull(rows[r].slot))
			continue;
		(record->is_truncated ? rp_image_make_whole : rp_image_make)(
			columns, rp_image_columns(desc, rows[r].slot, rows[r].leave_out, columns), &image);
		args_set_image(&image, args, json_columns[r],
					   r == RP_PACKED_APPLIED ? -1 : json_columns[r] + 1);
	}
	/* revert_conflict() must insert the row even if the table has an equal one */
	args[RP_HISTORY_KEY_IMAGE].isnull |= record->is_truncated && !record->open->map->has_key;
}

/* Set the rows of a conflict in args, as the owner of the table. */
static void
rows_set(const RpConflictRecord *record, RpArg *args)
{
	RpRowToPack rows[RP_PACKED_ROWS];
	bool packs = !record->is_truncated && rp_history_packs_rows();
	RpOwner before;

	rows_choose(record, rows);
	rp_owner_begin(record->open->map->role, &before);
	rp_owner_next();
	if (packs)
		args[RP_HISTORY_PACKED_ROWS] =
			(RpArg) {BYTEAOID,
					 PointerGetDatum(rp_rows_pack(RelationGetDescr(record->open->rel), rows))};
	else
		images_set(record, rows, args);
	rp_owner_end(&before);
	args[RP_HISTORY_LOCAL_SIDE] = rp_arg_char(record->local_row ? SIDE_ROW : SIDE_DELETE);
	args[RP_HISTORY_REMOTE_SIDE] = rp_arg_char(record->remote_row ? SIDE_ROW : SIDE_DELETE);
}

/* Write one row of the history. */
static void
conflict_insert(RpApplyTransaction *txn, const RpConflictRecord *record, bool awaits)
{
	const char *resolution = record->resolution      ? record->resolution
							 : record->incoming_wins ? "apply_remote"
													 : "keep_local";
	RpArg args[RP_HISTORY_COLUMNS] = {};

	args[RP_HISTORY_RELATION] = rp_arg_oid(record->open->map->relid);
	args[RP_HISTORY_TYPE] = rp_arg_text(record->type);
	args[RP_HISTORY_RESOLUTION] = rp_arg_text(resolution);
	args[RP_HISTORY_MESSAGE] = rp_arg_text(record->message);
	rows_set(record, args);
	args[RP_HISTORY_LOSER] = rp_arg_char(record->incoming_wins ? 'l' : 'r');
	args[RP_HISTORY_LOSER].isnull = record->none_lost;
	args_set_version(&record->local, record->local.seq == 0, args, RP_HISTORY_LOCAL_SLOT);
	args_set_version(&txn->slot_version, false, args, RP_HISTORY_REMOTE_SLOT);
	args[RP_HISTORY_RELATIONSHIP] = rp_arg_text(relationship_of(txn, &record->local));
	args[RP_HISTORY_UNSENT] = arg_awaits(awaits);
	args[RP_HISTORY_UNIT] = rp_arg_int4(P2P_WITHHELD);
	args[RP_HISTORY_IS_SERIAL] = rp_arg_bool(record->is_serial);
	rp_history_insert(args);
}

void
rp_conflict_keep_dropped(RpApplyTransaction *txn, const RpDroppedRow *row)
{
	static const RpRowImage none = {0};
	bool has_table = OidIsValid(row->relation);
	const char *type = has_table ? RP_COLUMN_DROPPED_TYPE : RP_TABLE_DROPPED_TYPE;
	RpArg args[RP_HISTORY_COLUMNS] = {};

	args[RP_HISTORY_RELATION] = rp_arg_oid(row->relation);
	args[RP_HISTORY_TYPE] = rp_arg_text(type);
	args[RP_HISTORY_RESOLUTION] = rp_arg_text("keep_local");
	args[RP_HISTORY_MESSAGE] =
		rp_arg_text(has_table ? table_name(row->relation)
							  : quote_qualified_identifier(row->schema, row->table));
	args_set_image(&row->key, args, RP_HISTORY_KEY, RP_HISTORY_KEY_IMAGE);
	args[RP_HISTORY_KEY_IMAGE].isnull |= !row->has_key;
	args_set_image(&none, args, RP_HISTORY_LOCAL_ROW, RP_HISTORY_LOCAL_IMAGE);
	args[RP_HISTORY_LOCAL_SIDE] = rp_arg_char(SIDE_DELETE);
	args_set_image(&row->image, args, RP_HISTORY_REMOTE_ROW, RP_HISTORY_REMOTE_IMAGE);
	args[RP_HISTORY_REMOTE_SIDE] = rp_arg_char(row->is_delete ? SIDE_DELETE : SIDE_ROW);
	args_set_image(&none, args, RP_HISTORY_APPLIED_ROW, -1);
	args[RP_HISTORY_LOSER] = rp_arg_char('r');
	args_set_version(&row->dropped, row->dropped.seq == 0, args, RP_HISTORY_LOCAL_SLOT);
	args_set_version(&row->written, false, args, RP_HISTORY_REMOTE_SLOT);
	args[RP_HISTORY_RELATIONSHIP] = rp_arg_text("concurrent");
	/* a copy of the table still has the deleted row */
	args[RP_HISTORY_UNSENT] =
		arg_awaits(!row->is_delete || OidIsValid(rp_table_of(row->schema, row->table)));
	args[RP_HISTORY_UNIT] = rp_arg_int4(P2P_WITHHELD);
	rp_history_insert(args);
	rp_conflict_count(txn->node, row->relation, type, true);
	txn->conflicts++;
}

void
rp_conflict_keep_replaced(RpOpenRelation *open, TupleTableSlot *row, bool is_delete,
						  TupleTableSlot *kept, P2pUnit unit)
{
	Relation rel = open->rel;
	static const RpSlotVersion unknown = {0};
	static const RpRowImage none = {0};
	TupleDesc desc = RelationGetDescr(rel);
	RpImageColumn *columns = palloc_array(RpImageColumn, desc->natts);
	bool *not_key = palloc_array(bool, desc->natts);
	Bitmapset *key = rp_relation_key(rel);
	RpArg args[RP_HISTORY_COLUMNS] = {};
	RpRowImage image;
	RpOwner before;

	for (int a = 0; a < desc->natts; a++)
		not_key[a] = !bms_is_member(a + 1, key);
	args[RP_HISTORY_RELATION] = rp_arg_oid(RelationGetRelid(rel));
	args[RP_HISTORY_TYPE] = rp_arg_text("replaced");
	args[RP_HISTORY_RESOLUTION] = rp_arg_text("apply_remote");
	args[RP_HISTORY_MESSAGE] = rp_arg_text(NULL);
	rp_owner_begin(open->map->role, &before);
	rp_image_make(columns, rp_image_columns(desc, row, not_key, columns), &image);
	args_set_image(&image, args, RP_HISTORY_KEY, RP_HISTORY_KEY_IMAGE);
	rp_image_make(columns, rp_image_columns(desc, row, NULL, columns), &image);
	args_set_image(is_delete ? &none : &image, args, RP_HISTORY_LOCAL_ROW, RP_HISTORY_LOCAL_IMAGE);
	args[RP_HISTORY_UNSENT] =
		(RpArg) {BYTEAOID, PointerGetDatum(rp_rowbody_encode(open, row, is_delete))};
	if (kept != NULL)
		rp_image_make(columns, rp_image_columns(desc, kept, NULL, columns), &image);
	args_set_image(kept != NULL ? &image : &none, args, RP_HISTORY_REMOTE_ROW,
				   RP_HISTORY_REMOTE_IMAGE);
	rp_owner_end(&before);
	args[RP_HISTORY_UNIT] = rp_arg_int4(unit);
	args[RP_HISTORY_LOCAL_SIDE] = rp_arg_char(is_delete ? SIDE_DELETE : SIDE_ROW);
	args[RP_HISTORY_REMOTE_SIDE] = rp_arg_char(SIDE_ROW);
	args[RP_HISTORY_REMOTE_SIDE].isnull = kept == NULL;
	args_set_image(&none, args, RP_HISTORY_APPLIED_ROW, -1);
	args[RP_HISTORY_LOSER] = rp_arg_char('l');
	args_set_version(&unknown, true, args, RP_HISTORY_LOCAL_SLOT);
	args_set_version(&unknown, true, args, RP_HISTORY_REMOTE_SLOT);
	args[RP_HISTORY_RELATIONSHIP] = rp_arg_text(NULL);
	rp_history_insert(args);
}

/* Return how the incoming transaction relates to a version that was here. */
static const char *
relationship_of(RpApplyTransaction *txn, const RpSlotVersion *local)
{
	P2pDot dot = {0};

	if (local->seq != 0)
	{
		dot.origin = txn->node->members[local->slot].origin;
		dot.seq = local->seq;
	}
	if (txn->deps == NULL)
		return "concurrent";
	return p2p_in_past(&dot, &txn->version.dot, txn->deps) ? "after" : "concurrent";
}

/* Delete rows that are too old or exceed the row limit, in the running transaction. */
static void
history_prune(void)
{
	RpArg days[] = {rp_arg_int4(rp_conflict_history_days)};
	RpArg rows[] = {rp_arg_int4(rp_conflict_history_rows)};
	RpArg inserts[] = {rp_arg_int8(rp_lost_inserts_limit())};
	RpCatalog catalog;

	rp_catalog_open(&catalog);
	rp_setting_override("jit", "off"); /* the subquery looks expensive, and seldom runs */
	rp_catalog_run("DELETE FROM replp2p.conflict_history"
				   " WHERE detected_at < pg_catalog.now() - pg_catalog.make_interval(days => $1)"
				   " AND unsent IS NULL AND " IS_NO_NEEDED_PARENT,
				   SPI_OK_DELETE, days, lengthof(days));
	rp_catalog_run("DELETE FROM replp2p.conflict_history"
				   " WHERE id <= (SELECT pg_catalog.max(id) - $1 FROM replp2p.conflict_history)"
				   " AND conflict_type <> 'replaced' AND unsent IS NULL AND " IS_NO_NEEDED_PARENT,
				   SPI_OK_DELETE, rows, lengthof(rows));
	rp_catalog_run("DELETE FROM replp2p.conflict_history WHERE id IN (SELECT id"
				   " FROM replp2p.conflict_history WHERE unsent IS NOT NULL"
				   " AND conflict_type = 'insert_exists' ORDER BY id DESC OFFSET $1)",
				   SPI_OK_DELETE, inserts, lengthof(inserts));
	/* beyond the row limit, only the entries are left that the statement above has spared */
	rp_catalog_run("DELETE FROM replp2p.conflict_history WHERE id IN (SELECT id"
				   " FROM replp2p.conflict_history WHERE conflict_type = '" RP_PARENT_REMOVED_TYPE
				   "'"
				   " AND id <= (SELECT pg_catalog.max(id) - $1 FROM replp2p.conflict_history)"
				   " ORDER BY id DESC OFFSET $1)",
				   SPI_OK_DELETE, inserts, lengthof(inserts));
	rp_catalog_close(&catalog);
	unpruned = 0;
}

int
rp_lost_inserts_limit(void)
{
	return Max(rp_conflict_history_rows, LEAST_LOST_INSERTS);
}

/* Prune the history and the conflict counters. */
void
rp_conflict_prune(void)
{
	RpNode *node = rp_this_node();

	rp_conflict_counts_open(node);
	history_prune();
	rp_conflict_counts_prune(node);
}

void
rp_conflict_note_replaced(Oid relid, const char *message)
{
	RpArg args[] = {rp_arg_oid(relid), rp_arg_text(message)};

	(void) rp_catalog_execute("INSERT INTO replp2p.conflict_history"
							  " (relation, conflict_type, resolution, message, unsent)"
							  " VALUES ($1, 'replaced', 'apply_remote', $2, '')",
							  SPI_OK_INSERT, args, lengthof(args));
}
