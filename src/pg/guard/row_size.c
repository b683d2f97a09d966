/*
 * row_size.c
 *	  Refuses a row that is too large to be sent.
 *
 * A change must fit into one batch. A larger one would stop the node, because its transaction has
 * committed by then (capture/unsendable.c). An update also has its old row if the table has no key,
 * or if this node has no replica of it.
 *
 * What counts is the size in which a value is sent. In jsonb, for example, a number of 8 bytes can
 * have a text of 128 kB. If a row may be too large, its new values are encoded once here.
 *
 * Called by row_hook.c. Test: t/values/large.pl.
 */
#include "postgres.h"

#include "access/detoast.h"
#include "catalog/pg_type.h"
#include "utils/guc.h"
#include "utils/jsonb.h"
#include "utils/lsyscache.h"
#include "utils/rel.h"

#include "p2p_batch.h"

#include "guard/row_size.h"
#include "placement/shell.h"
#include "support/pinned_settings.h"
#include "tables/replica_identity.h"
#include "values/datum_text.h"

/* The longest text of a number, and the least space that it takes. */
#define MAX_NUMBER_TEXT (131072 + 16383 + 2)
#define MIN_NUMBER_BYTES 8
/* A control character in a JSON string. */
#define MAX_ESCAPE_BYTES 6
/* The numbers of a smaller jsonb value are not counted. */
#define SMALL_JSONB_BYTES 8192

/* If a row has more, the text of the values that an update leaves unchanged is measured, too. */
#define LARGE_ROW_BYTES (16 * 1024 * 1024)

typedef uint64 (*Measure)(const RpRowTarget *target, Oid type, Datum value);

/* Return whether a value counts with its uncompressed size. */
static bool
is_taken_as_is(const RpRowTarget *target, Oid type, Datum value)
{
	return type == TEXTOID || type == VARCHAROID || type == BPCHAROID || type == BYTEAOID ||
		   type == JSONOID || rp_row_target_has(target, value);
}

static uint64
numbers_count(Jsonb *document)
{
	JsonbIterator *iterator = JsonbIteratorInit(&document->root);
	JsonbIteratorToken token;
	JsonbValue value;
	uint64 n = 0;

	while ((token = JsonbIteratorNext(&iterator, &value, false)) != WJB_DONE)
		n += (token == WJB_VALUE || token == WJB_ELEM) && value.type == jbvNumeric;
	return n;
}

/* A cheap upper bound of sent_size(). Only the quotes of deeply nested values can exceed it. */
static uint64
size_bound(const RpRowTarget *target, Oid type, Datum value)
{
	uint64 size = toast_raw_datum_size(value);

	if (is_taken_as_is(target, type, value))
		return size;
	if (type == JSONBOID && size > SMALL_JSONB_BYTES)
		return size * MAX_ESCAPE_BYTES + numbers_count(DatumGetJsonbP(value)) * MAX_NUMBER_TEXT;
	return size / MIN_NUMBER_BYTES * MAX_NUMBER_TEXT;
}

static uint64
sent_size(const RpRowTarget *target, Oid type, Datum value)
{
	Oid send;
	bool is_varlena;

	type = getBaseType(type);
	if (is_taken_as_is(target, type, value))
		return toast_raw_datum_size(value);
	if (!rp_type_is_portable(type))
		return strlen(rp_datum_text(type, value));
	getTypeBinaryOutputInfo(type, &send, &is_varlena);
	return VARSIZE(OidSendFunctionCall(send, value));
}

/* In place of a size: 1 for a value that the table has already. */
static uint64
stored_count(const RpRowTarget *target, Oid type, Datum value)
{
	return rp_row_target_has(target, value);
}

/* Return the size of the values of variable length in a row, or a size that is too large. */
static uint64
row_size(const RpRowTarget *target, const TupleTableSlot *row, Measure measure)
{
	uint64 size = 0;

	for (int a = 0; row != NULL && a < target->columns->natts && size <= P2P_BATCH_MAX_ROW; a++)
	{
		Form_pg_attribute att = TupleDescAttr(target->columns, a);

		if (att->attlen == -1 && !att->attgenerated && !att->attisdropped && !row->tts_isnull[a])
			size += measure(target, att->atttypid, row->tts_values[a]);
	}
	return size;
}

/* Return the size in which one or two rows are sent. old_row may be NULL. */
static uint64
change_size(const RpRowTarget *target, const TupleTableSlot *old_row, const TupleTableSlot *row)
{
	int level = rp_settings_pin_level(); /* as in capture */
	uint64 size = row_size(target, old_row, sent_size) + row_size(target, row, sent_size);

	AtEOXact_GUC(false, level);
	return size;
}

pg_noreturn static void
size_refuse(const RpRowTarget *target, bool has_old_row)
{
	unsigned megabytes = P2P_BATCH_MAX_ROW / (1024 * 1024);

	ereport(ERROR, errcode(ERRCODE_PROGRAM_LIMIT_EXCEEDED),
			errmsg("row of table \"%s\" is too large to be replicated", rp_row_target_name(target)),
			has_old_row
				? errdetail("The old and the new row together can have at most %u MB.", megabytes)
				: errdetail("A row can have at most %u MB, without compression.", megabytes),
			has_old_row ? errhint("Delete the row and insert it again, or add a primary key.")
						: errhint("Store large values in several rows."));
}

void
rp_row_size_check(RpRowTarget *target, const TupleTableSlot *row)
{
	const RpRowTarget all = {.columns = target->columns}; /* has no stored values */
	uint64 size;

	if (row_size(target, row, size_bound) <= P2P_BATCH_MAX_ROW ||
		!rp_row_target_is_replicated(target))
		return;
	size = change_size(target, NULL, row);
	if (size > LARGE_ROW_BYTES && size <= P2P_BATCH_MAX_ROW && target->rel != NULL &&
		row_size(target, row, stored_count) > 0)
		size = change_size(&all, NULL, row);
	if (size > P2P_BATCH_MAX_ROW)
		size_refuse(target, false);
}

void
rp_update_size_check(RpRowTarget *target, TupleTableSlot *old_row, const TupleTableSlot *row)
{
	const RpRowTarget all = {.columns = target->columns};
	Relation rel = target->rel;

	/* the server reads all values of the old row anyway */
	if (rel->rd_rel->relreplident != REPLICA_IDENTITY_FULL || old_row == NULL)
		return;
	slot_getallattrs(old_row);
	if (row_size(&all, old_row, size_bound) + row_size(&all, row, size_bound) > P2P_BATCH_MAX_ROW &&
		rp_row_target_is_replicated(target) &&
		(rp_relation_key(rel) == NULL || rp_is_shell(RelationGetRelid(rel))) &&
		change_size(&all, old_row, row) > P2P_BATCH_MAX_ROW)
		size_refuse(target, true);
}
