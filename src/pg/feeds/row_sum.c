/*
 * row_sum.c
 *	  Sums up the hashes of many rows, so that two groups can tell that a piece is equal.
 *
 * Rows travel as text, but the text of a number or a time costs more than to read the row. So
 * common types are hashed in a binary form. Equal forms mean equal texts. The reverse need not
 * hold, for example if the two groups give a column different types: the sums then differ, and the
 * piece is compared key by key (comparison.c).
 *
 *	  row		for each column that the receiver has: u8 form, big-endian i64, bytes. The number
 *				is the value itself, or else the length of the bytes, or 0 for NULL
 *	  sum		of rp_feed_row_hash() of each row, modulo 2^64
 */
#include "postgres.h"

#include "access/detoast.h"
#include "catalog/pg_type.h"
#include "mb/pg_wchar.h"
#include "port/pg_bswap.h"
#include "utils/lsyscache.h"
#include "utils/uuid.h"

#include "feeds/read_rows.h"
#include "feeds/row_sum.h"
#include "values/datum_text.h"

/* ONLY APPEND. */
typedef enum Form
{
	FORM_NULL = 0,
	FORM_TEXT = 1, /* in UTF-8 */
	FORM_INTEGER = 2,
	FORM_BOOL = 3,
	FORM_DATE = 4,
	FORM_TIME = 5,
	FORM_TIMESTAMP = 6,
	FORM_TIMESTAMPTZ = 7,
	FORM_FLOAT4 = 8,
	FORM_FLOAT8 = 9,
	FORM_UUID = 10,
	FORM_BYTEA = 11,
	FORM_NUMERIC = 12,  /* as a little-endian server stores it */
	FORM_JSONB = 13,    /* likewise, in UTF-8 */
	FORM_TOO_LARGE = 14 /* the number is the RpDirection, so that the sums differ */
} Form;

/* Where the bytes of a form come from. */
typedef enum Source
{
	SOURCE_OUTPUT, /* the output function */
	SOURCE_INT2,
	SOURCE_INT4,
	SOURCE_INT8,
	SOURCE_UUID,
	SOURCE_VARLENA
} Source;

typedef struct TypeForm
{
	Oid type;
	Form form;
	Source source;
	bool needs_utf8;
} TypeForm;

/* A type that is not listed has its text. */
static const TypeForm type_forms[] = {
	{INT2OID, FORM_INTEGER, SOURCE_INT2},
	{INT4OID, FORM_INTEGER, SOURCE_INT4},
	{INT8OID, FORM_INTEGER, SOURCE_INT8},
	{BOOLOID, FORM_BOOL, SOURCE_INT2},
	{DATEOID, FORM_DATE, SOURCE_INT4},
	{TIMEOID, FORM_TIME, SOURCE_INT8},
	{TIMESTAMPOID, FORM_TIMESTAMP, SOURCE_INT8},
	{TIMESTAMPTZOID, FORM_TIMESTAMPTZ, SOURCE_INT8},
	{FLOAT4OID, FORM_FLOAT4, SOURCE_INT4},
	{FLOAT8OID, FORM_FLOAT8, SOURCE_INT8},
	{UUIDOID, FORM_UUID, SOURCE_UUID},
	{BYTEAOID, FORM_BYTEA, SOURCE_VARLENA},
	{TEXTOID, FORM_TEXT, SOURCE_VARLENA, true},
	{VARCHAROID, FORM_TEXT, SOURCE_VARLENA, true},
	{BPCHAROID, FORM_TEXT, SOURCE_VARLENA, true},
#ifndef WORDS_BIGENDIAN
	{NUMERICOID, FORM_NUMERIC, SOURCE_VARLENA},
	{JSONBOID, FORM_JSONB, SOURCE_VARLENA, true},
#endif
};

typedef struct SummedColumn
{
	int number; /* of its RpFeedColumn */
	bool is_varlena;
	TypeForm of_type;
	FmgrInfo output;
} SummedColumn;

typedef struct Summing
{
	const uint8 *digest;
	SummedColumn *columns;
	int ncolumns;
	StringInfoData row;
	RpRowSum most;
	RpRowSum result;
} Summing;

static void
column_prepare(SummedColumn *column, Oid type)
{
	Oid base = getBaseType(type);
	Oid output;

	getTypeOutputInfo(base, &output, &column->is_varlena);
	for (const TypeForm *known = type_forms; known < type_forms + lengthof(type_forms); known++)
	{
		if (known->type == base && (!known->needs_utf8 || GetDatabaseEncoding() == PG_UTF8))
		{
			column->of_type = *known;
			return;
		}
	}
	column->of_type = (TypeForm) {base, FORM_TEXT, SOURCE_OUTPUT};
	fmgr_info(output, &column->output);
}

/* Append the head of a value, and return the room for `length` more bytes. */
static inline char *
head_append(StringInfo row, Form form, int64 number, size_t length)
{
	uint64 big_endian = pg_hton64((uint64) number);
	int size = 1 + (int) sizeof(big_endian) + (int) length;
	char *head;

	if (size >= row->maxlen - row->len)
		enlargeStringInfo(row, size);
	head = row->data + row->len;
	row->len += size;
	head[0] = (char) form;
	memcpy(head + 1, &big_endian, sizeof(big_endian));
	return head + 1 + sizeof(big_endian);
}

static inline void
bytes_append(StringInfo row, Form form, const void *bytes, size_t length)
{
	memcpy(head_append(row, form, (int64) length, length), bytes, length);
}

static inline void
value_append(StringInfo row, SummedColumn *column, Datum value)
{
	Form form = column->of_type.form;

	switch (column->of_type.source)
	{
		case SOURCE_INT2:
			(void) head_append(row, form, DatumGetInt16(value), 0);
			break;
		case SOURCE_INT4:
			(void) head_append(row, form, DatumGetInt32(value), 0);
			break;
		case SOURCE_INT8:
			(void) head_append(row, form, DatumGetInt64(value), 0);
			break;
		case SOURCE_UUID:
			bytes_append(row, form, DatumGetUUIDP(value)->data, UUID_LEN);
			break;
		case SOURCE_VARLENA:
		{
			const bytea *whole = DatumGetByteaPP(value);

			bytes_append(row, form, VARDATA_ANY(whole), VARSIZE_ANY_EXHDR(whole));
			break;
		}
		case SOURCE_OUTPUT:
		{
			P2pBlock text = rp_wire_text(rp_output_text(&column->output, value));

			bytes_append(row, form, text.bytes, text.length);
			break;
		}
	}
}

/* An RpWalkVisit. */
static bool
row_add(RpFeedTable *table, RpLeaf *leaf, void *arg)
{
	Summing *summing = arg;
	RpRowSum *result = &summing->result;
	TupleTableSlot *row = leaf->row;

	slot_getallattrs(row);
	summing->row.len = 0;
	for (SummedColumn *column = summing->columns; column < summing->columns + summing->ncolumns;
		 column++)
	{
		int a = leaf->attnums[column->number] - 1;

		/* a sender does not read a withdrawn column */
		if (a < 0 || row->tts_isnull[a])
			(void) head_append(&summing->row, FORM_NULL, 0, 0);
		else if (column->is_varlena &&
				 summing->row.len + toast_raw_datum_size(row->tts_values[a]) > P2P_FEED_MAX_ROW)
			(void) head_append(&summing->row, FORM_TOO_LARGE, table->feed->direction, 0);
		else
			value_append(&summing->row, column, row->tts_values[a]);
	}
	result->sum += rp_feed_row_hash(summing->digest, rp_block_of(&summing->row));
	result->bytes += summing->row.len;
	return ++result->rows < summing->most.rows && result->bytes < summing->most.bytes;
}

RpRowSum
rp_feed_rows_sum(RpFeedTable *table, const uint8 *digest, P2pBlock *cursor, RpRowSum most)
{
	Summing summing = {digest, palloc_array(SummedColumn, table->nsent), .most = most};

	Assert(most.rows > 0 && most.bytes > 0);
	for (int i = 0; i < table->nsent; i++)
	{
		if (table->columns[i].is_ignored)
			continue;
		summing.columns[summing.ncolumns].number = i;
		column_prepare(&summing.columns[summing.ncolumns++], table->columns[i].type);
	}
	initStringInfo(&summing.row);
	summing.result.is_last = rp_feed_rows_walk(table, cursor, row_add, &summing);
	pfree(summing.row.data);
	return summing.result;
}
