/*
 * row_size.c
 *	  Refuses a row that is too large to be sent.
 *
 * A change must fit into one batch. Capture can only leave a larger one out, because its
 * transaction has committed by then (capture/decode.c).
 *
 * What counts is the size in which a value is sent. In jsonb, for example, a number of 8 bytes can
 * have a text of 128 kB. So the new values of a large row are encoded once here.
 *
 * Called by row_hook.c.
 */
#include "postgres.h"

#include "access/detoast.h"
#include "catalog/pg_type.h"
#include "mb/pg_wchar.h"
#include "utils/guc.h"
#include "utils/lsyscache.h"
#include "utils/rel.h"

#include "p2p_batch.h"

#include "guard/row_size.h"
#include "rows/datum_text.h"
#include "rows/replica_identity.h"
#include "rows/tables.h"
#include "support/compat.h"
#include "support/pinned_settings.h"

/* A row of this size fits even if it consists of such numbers. */
#define SMALL_ROW_BYTES (16 * 1024)

typedef size_t (*Measure)(Relation rel, Oid type, Datum value);

static size_t
uncompressed_size(Relation rel, Oid type, Datum value)
{
	return toast_raw_datum_size(value);
}

/* Return whether a value is in the TOAST table of rel already. */
static bool
is_stored(Relation rel, Datum value)
{
	struct varatt_external pointer;

	if (!VARATT_IS_EXTERNAL_ONDISK(DatumGetPointer(value)))
		return false;
	VARATT_EXTERNAL_GET_POINTER(pointer, DatumGetPointer(value));
	return pointer.va_toastrelid == rel->rd_rel->reltoastrelid;
}

static size_t
sent_size(Relation rel, Oid type, Datum value)
{
	Oid send;
	bool is_varlena;

	type = getBaseType(type);
	if (type == TEXTOID || type == VARCHAROID || type == BPCHAROID || type == BYTEAOID ||
		type == JSONOID || is_stored(rel, value))
		return toast_raw_datum_size(value);
	if (!rp_type_is_portable(type))
		return strlen(rp_datum_text(type, value));
	getTypeBinaryOutputInfo(type, &send, &is_varlena);
	return VARSIZE(OidSendFunctionCall(send, value));
}

/* Return whether the values of variable length that a row sends have more than `limit` bytes. */
static bool
row_exceeds(Relation rel, const TupleTableSlot *row, Measure measure, size_t limit)
{
	size_t size = 0;

	for (int a = 0; a < RelationGetDescr(rel)->natts && size <= limit; a++)
	{
		Form_pg_attribute att = TupleDescAttr(RelationGetDescr(rel), a);

		if (att->attlen == -1 && !att->attgenerated && !att->attisdropped && !row->tts_isnull[a])
			size += measure(rel, att->atttypid, row->tts_values[a]);
	}
	return size > limit;
}

void
rp_row_size_check(Relation rel, TupleTableSlot *row)
{
	int level;
	bool exceeds;

	slot_getallattrs(row);
	if (!row_exceeds(rel, row, uncompressed_size, SMALL_ROW_BYTES) ||
		!rp_table_is_replicated(RelationGetRelid(rel)))
		return;
	/* send functions convert to the client's encoding, which may lack some characters */
	level = NewGUCNestLevel();
	rp_setting_lend("client_encoding", GetDatabaseEncodingName());
	exceeds = row_exceeds(rel, row, sent_size, P2P_BATCH_MAX_ROW);
	AtEOXact_GUC(false, level);
	if (exceeds)
		ereport(ERROR, errcode(ERRCODE_PROGRAM_LIMIT_EXCEEDED),
				errmsg("row of table \"%s\" is too large to be replicated",
					   RelationGetRelationName(rel)),
				errdetail("A row can have at most %u MB, without compression.",
						  P2P_BATCH_MAX_ROW / (1024 * 1024)),
				errhint("Store large values in several rows."));
}
