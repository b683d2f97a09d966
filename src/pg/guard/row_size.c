/*
 * row_size.c
 *	  Refuses a row that is too large to be sent.
 *
 * A change must fit into one batch. Capture can only leave a larger one out, because its
 * transaction has committed by then (capture/decode.c).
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

/* Return whether the values of variable length that a row sends are too large. */
static bool
row_exceeds(const RpRowTarget *target, const TupleTableSlot *row, Measure measure)
{
	uint64 size = 0;

	for (int a = 0; a < target->columns->natts && size <= P2P_BATCH_MAX_ROW; a++)
	{
		Form_pg_attribute att = TupleDescAttr(target->columns, a);

		if (att->attlen == -1 && !att->attgenerated && !att->attisdropped && !row->tts_isnull[a])
			size += measure(target, att->atttypid, row->tts_values[a]);
	}
	return size > P2P_BATCH_MAX_ROW;
}

void
rp_row_size_check(RpRowTarget *target, const TupleTableSlot *row)
{
	int level;
	bool exceeds;

	if (!row_exceeds(target, row, size_bound) || !rp_row_target_is_replicated(target))
		return;
	level = rp_settings_pin_level(); /* as in capture */
	exceeds = row_exceeds(target, row, sent_size);
	AtEOXact_GUC(false, level);
	if (exceeds)
		ereport(ERROR, errcode(ERRCODE_PROGRAM_LIMIT_EXCEEDED),
				errmsg("row of table \"%s\" is too large to be replicated",
					   rp_row_target_name(target)),
				errdetail("A row can have at most %u MB, without compression.",
						  P2P_BATCH_MAX_ROW / (1024 * 1024)),
				errhint("Store large values in several rows."));
}
