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
 * user's functions. Only the insertion into the history runs as the owner of the extension.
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
#include "node/subjects/conflict_counts.h"
#include "node/workers/worker.h"
#include "query/catalog.h"
#include "rights/owner.h"
#include "rows/row_body.h"
#include "rows/row_image.h"
#include "support/attempt.h"
#include "support/settings.h"
#include "tables/replica_identity.h"
#include "versions/key_index.h"

/* Prune early when the row limit divided by this number has been written since the last pruning. */
#define PRUNE_FRACTION 10

/*
 * What one side of a conflict was: a row, even if its image is too large to be kept, or a delete.
 */
#define SIDE_ROW 'r'
#define SIDE_DELETE 'd'

/* Rows written since the history was last pruned. */
static int64 unpruned = 0;

static void image_of(const RpConflictRecord *record, TupleTableSlot *slot, bool key_only,
					 RpRowImage *image);
static bool loses_to_truncate(const RpApplyTransaction *txn, const RpConflictRecord *record);
static void conflict_insert(RpApplyTransaction *txn, const RpConflictRecord *record);
static const char *relationship_of(RpApplyTransaction *txn, const RpSlotVersion *local);
static void history_insert(const RpArg *args);
static void history_prune(void);

/* Parameters of the statement in history_insert(), in their order. */
enum
{
	C_RELATION,
	C_TYPE,
	C_RESOLUTION,
	C_MESSAGE,
	C_KEY,
	C_KEY_IMAGE,
	C_LOCAL_ROW,
	C_LOCAL_IMAGE,
	C_LOCAL_SIDE,
	C_REMOTE_ROW,
	C_REMOTE_IMAGE,
	C_REMOTE_SIDE,
	C_APPLIED_ROW,
	C_LOSER,
	C_LOCAL_SLOT,
	C_LOCAL_SEQ,
	C_LOCAL_STAMP,
	C_REMOTE_SLOT,
	C_REMOTE_SEQ,
	C_REMOTE_STAMP,
	C_RELATIONSHIP,
	C_UNSENT,
	C_UNIT,
	C_COUNT
};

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

void
rp_conflict_record(RpApplyTransaction *txn, const RpConflictRecord *record)
{
	RpConflictRecord named = *record;

	named.is_truncated |= loses_to_truncate(txn, record);
	if (named.is_truncated)
	{
		named.type = RP_TABLE_TRUNCATED_TYPE;
		named.message = table_name(record->open->map->relid);
	}
	conflict_insert(txn, &named);
}

/* Return whether a TRUNCATE has overruled a change, whatever was written to its key since. */
static bool
loses_to_truncate(const RpApplyTransaction *txn, const RpConflictRecord *record)
{
	RpSlotVersion truncated;

	return !record->incoming_wins && !record->none_lost &&
		   rp_keyindex_tombstone(record->open->map->relid, (RpKeyHash) {0}, &truncated) &&
		   rp_slot_version_compare(&truncated, &txn->slot_version) > 0;
}

/* Write one row of the history, and count the conflict. */
static void
conflict_insert(RpApplyTransaction *txn, const RpConflictRecord *record)
{
	bool awaits = record->is_truncated && (record->incoming_wins || record->remote_row != NULL);
	const char *type = record->type ? record->type : p2p_conflict_name(record->conflict);
	const char *resolution = record->resolution      ? record->resolution
							 : record->incoming_wins ? "apply_remote"
													 : "keep_local";
	RpArg args[C_COUNT];
	RpRowImage image;

	args[C_RELATION] = rp_arg_oid(record->open->map->relid);
	args[C_TYPE] = rp_arg_text(type);
	args[C_RESOLUTION] = rp_arg_text(resolution);
	args[C_MESSAGE] = rp_arg_text(record->message);
	image_of(record, record->key, true, &image);
	/* revert_conflict() must insert the row even if the table has an equal one */
	if (record->is_truncated && !record->open->map->has_key)
		image.exact = (Datum) 0;
	args_set_image(&image, args, C_KEY, C_KEY_IMAGE);
	image_of(record, record->local_row, false, &image);
	args_set_image(&image, args, C_LOCAL_ROW, C_LOCAL_IMAGE);
	args[C_LOCAL_SIDE] = rp_arg_char(record->local_row ? SIDE_ROW : SIDE_DELETE);
	image_of(record, record->remote_row, false, &image);
	args_set_image(&image, args, C_REMOTE_ROW, C_REMOTE_IMAGE);
	args[C_REMOTE_SIDE] = rp_arg_char(record->remote_row ? SIDE_ROW : SIDE_DELETE);
	image_of(record, record->applied_row, false, &image);
	args_set_image(&image, args, C_APPLIED_ROW, -1);
	args[C_LOSER] = rp_arg_char(record->incoming_wins ? 'l' : 'r');
	args[C_LOSER].isnull = record->none_lost;
	args_set_version(&record->local, record->local.seq == 0, args, C_LOCAL_SLOT);
	args_set_version(&txn->slot_version, false, args, C_REMOTE_SLOT);
	args[C_RELATIONSHIP] = rp_arg_text(relationship_of(txn, &record->local));
	args[C_UNSENT] = arg_awaits(awaits);
	args[C_UNIT] = rp_arg_int4(P2P_WITHHELD);

	history_insert(args);
	rp_conflict_count(txn->node, record->open->map->relid, type);
	txn->conflicts++;
	/* the apply worker must not meet rows of the history that a parallel worker has locked */
	if (rp_apply_may(txn)->has_worker_state && !record->is_truncated &&
		++unpruned > rp_conflict_history_rows / PRUNE_FRACTION)
		history_prune();
}

void
rp_conflict_keep_dropped(RpApplyTransaction *txn, const RpDroppedRow *row)
{
	static const RpRowImage none = {0};
	bool has_table = OidIsValid(row->relation);
	const char *type = has_table ? RP_COLUMN_DROPPED_TYPE : RP_TABLE_DROPPED_TYPE;
	RpArg args[C_COUNT];

	args[C_RELATION] = rp_arg_oid(row->relation);
	args[C_TYPE] = rp_arg_text(type);
	args[C_RESOLUTION] = rp_arg_text("keep_local");
	args[C_MESSAGE] = rp_arg_text(has_table ? table_name(row->relation)
											: quote_qualified_identifier(row->schema, row->table));
	args_set_image(&row->key, args, C_KEY, C_KEY_IMAGE);
	args[C_KEY_IMAGE].isnull |= !row->has_key;
	args_set_image(&none, args, C_LOCAL_ROW, C_LOCAL_IMAGE);
	args[C_LOCAL_SIDE] = rp_arg_char(SIDE_DELETE);
	args_set_image(&row->image, args, C_REMOTE_ROW, C_REMOTE_IMAGE);
	args[C_REMOTE_SIDE] = rp_arg_char(row->is_delete ? SIDE_DELETE : SIDE_ROW);
	args_set_image(&none, args, C_APPLIED_ROW, -1);
	args[C_LOSER] = rp_arg_char('r');
	args_set_version(&row->dropped, row->dropped.seq == 0, args, C_LOCAL_SLOT);
	args_set_version(&row->written, false, args, C_REMOTE_SLOT);
	args[C_RELATIONSHIP] = rp_arg_text("concurrent");
	/* a copy of the table still has the deleted row */
	args[C_UNSENT] =
		arg_awaits(!row->is_delete || OidIsValid(rp_table_of(row->schema, row->table)));
	args[C_UNIT] = rp_arg_int4(P2P_WITHHELD);
	history_insert(args);
	rp_conflict_count(txn->node, row->relation, type);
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
	RpArg args[C_COUNT];
	RpRowImage image;
	RpOwner before;

	for (int a = 0; a < desc->natts; a++)
		not_key[a] = !bms_is_member(a + 1, key);
	args[C_RELATION] = rp_arg_oid(RelationGetRelid(rel));
	args[C_TYPE] = rp_arg_text("replaced");
	args[C_RESOLUTION] = rp_arg_text("apply_remote");
	args[C_MESSAGE] = rp_arg_text(NULL);
	rp_owner_begin(open->map->role, &before);
	rp_image_make(columns, rp_image_columns(desc, row, not_key, columns), &image);
	args_set_image(&image, args, C_KEY, C_KEY_IMAGE);
	rp_image_make(columns, rp_image_columns(desc, row, NULL, columns), &image);
	args_set_image(is_delete ? &none : &image, args, C_LOCAL_ROW, C_LOCAL_IMAGE);
	args[C_UNSENT] = (RpArg) {BYTEAOID, PointerGetDatum(rp_rowbody_encode(open, row, is_delete))};
	if (kept != NULL)
		rp_image_make(columns, rp_image_columns(desc, kept, NULL, columns), &image);
	args_set_image(kept != NULL ? &image : &none, args, C_REMOTE_ROW, C_REMOTE_IMAGE);
	rp_owner_end(&before);
	args[C_UNIT] = rp_arg_int4(unit);
	args[C_LOCAL_SIDE] = rp_arg_char(is_delete ? SIDE_DELETE : SIDE_ROW);
	args[C_REMOTE_SIDE] = rp_arg_char(SIDE_ROW);
	args[C_REMOTE_SIDE].isnull = kept == NULL;
	args_set_image(&none, args, C_APPLIED_ROW, -1);
	args[C_LOSER] = rp_arg_char('l');
	args_set_version(&unknown, true, args, C_LOCAL_SLOT);
	args_set_version(&unknown, true, args, C_REMOTE_SLOT);
	args[C_RELATIONSHIP] = rp_arg_text(NULL);
	history_insert(args);
}

/*
 * Build the image of a row as the owner of the table. The image of an incoming row has only the
 * values that were received: it lacks columns that do not exist at the origin, and values that were
 * not sent.
 */
static void
image_of(const RpConflictRecord *record, TupleTableSlot *slot, bool key_only, RpRowImage *image)
{
	RpOpenRelation *open = record->open;
	TupleDesc desc = RelationGetDescr(open->rel);
	RpImageColumn *columns = palloc_array(RpImageColumn, Max(desc->natts, 1));
	bool *leave_out = palloc0_array(bool, Max(desc->natts, 1));
	RpOwner before;
	int n;

	memset(image, 0, sizeof(*image));
	if (slot == NULL || TTS_EMPTY(slot))
		return;
	for (int a = 0; a < desc->natts; a++)
		leave_out[a] = (key_only && open->map->has_key) ||
					   (slot == open->incoming && (!open->given[a] || open->unavailable[a]));
	for (int k = 0; key_only && k < open->map->nkeys; k++)
		leave_out[open->map->key_attnos[k]] = false;

	rp_owner_begin(open->map->role, &before);
	rp_owner_next();
	n = rp_image_columns(desc, slot, leave_out, columns);
	if (record->is_truncated)
		rp_image_make_whole(columns, n, image);
	else
		rp_image_make(columns, n, image);
	rp_owner_end(&before);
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

/* Insert the row. */
static void
history_insert(const RpArg *args)
{
	static RpStatement insert = {
		"INSERT INTO replp2p.conflict_history (relation, conflict_type, resolution, message, key,"
		" key_image,"
		" local_row, local_image, local_side, remote_row, remote_image, remote_side, applied_row,"
		" loser,"
		" local_slot, local_seq, local_stamp, remote_slot, remote_seq, remote_stamp, relationship,"
		" unsent, unit)"
		" VALUES ($1, $2, $3, $4, $5, $6, $7, $8, $9, $10, $11, $12, $13, $14, $15, $16, $17, $18,"
		" $19,"
		" $20, $21, $22, $23)",
		SPI_OK_INSERT};

	rp_statement_execute(&insert, args, C_COUNT);
}

/* Delete rows that are too old or exceed the row limit, in the running transaction. */
static void
history_prune(void)
{
	RpArg days[] = {rp_arg_int4(rp_conflict_history_days)};
	RpArg rows[] = {rp_arg_int4(rp_conflict_history_rows)};
	RpCatalog catalog;

	rp_catalog_open(&catalog);
	rp_catalog_run("DELETE FROM replp2p.conflict_history"
				   " WHERE detected_at < pg_catalog.now() - pg_catalog.make_interval(days => $1)"
				   " AND unsent IS NULL",
				   SPI_OK_DELETE, days, lengthof(days));
	rp_catalog_run("DELETE FROM replp2p.conflict_history"
				   " WHERE id <= (SELECT pg_catalog.max(id) - $1 FROM replp2p.conflict_history)"
				   " AND conflict_type <> 'replaced' AND unsent IS NULL",
				   SPI_OK_DELETE, rows, lengthof(rows));
	rp_catalog_close(&catalog);
	unpruned = 0;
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
