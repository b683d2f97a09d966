/*
 * format.c
 *	  Writes rows into an answer to a peer, in the text or binary format of the COPY command.
 *
 * The server's own COPY TO would not be safe here. To copy a part of a table, it needs a query. The
 * planner then evaluates IMMUTABLE functions in the index expressions of the table. These functions
 * belong to the table's owner, but this code runs as a superuser.
 *
 * So the callers read rows without the planner. This file converts the values with the output
 * functions of their types, which only a superuser can define. No function of the owner is called.
 */
#include "postgres.h"

#include "port/pg_bswap.h"
#include "utils/lsyscache.h"
#include "utils/memutils.h"
#include "utils/rel.h"

#include "tables/replica_identity.h"
#include "transfer/format.h"
#include "values/datum_text.h"

#define BINARY_SIGNATURE "PGCOPY\n\377\r\n\0"
#define BINARY_SIGNATURE_SIZE 11

/* A column that is sent. */
typedef struct FormatColumn
{
	int index; /* in the slot, from 0 */
	FmgrInfo output;
} FormatColumn;

struct RpRowFormat
{
	RpCopyAnswer *answer;
	bool binary;
	int ncolumns;
	int nneeded; /* how many attributes of a slot must be deformed */
	FormatColumn *columns;
	MemoryContext row; /* reset after each row */
};

List *
rp_format_columns(Relation rel)
{
	TupleDesc desc = RelationGetDescr(rel);
	List *columns = NIL;

	for (int i = 0; i < desc->natts; i++)
	{
		Form_pg_attribute att = TupleDescAttr(desc, i);

		if (!att->attisdropped && att->attgenerated == '\0')
			columns = lappend_int(columns, i + 1);
	}
	return columns;
}

/* Return whether the binary values of all columns mean the same on every server. */
static bool
columns_are_portable(TupleDesc desc, const List *columns)
{
	ListCell *cell;

	foreach(cell, columns)
	{
		if (!rp_type_is_portable(TupleDescAttr(desc, lfirst_int(cell) - 1)->atttypid))
			return false;
	}
	return true;
}

/* Look up the output function of a column. */
static void
column_prepare(RpRowFormat *format, FormatColumn *column, Form_pg_attribute att)
{
	Oid function;
	bool varlena;

	if (format->binary)
		getTypeBinaryOutputInfo(att->atttypid, &function, &varlena);
	else
		getTypeOutputInfo(att->atttypid, &function, &varlena);
	fmgr_info(function, &column->output);
}

RpRowFormat *
rp_format_begin(RpCopyAnswer *answer, TupleDesc desc, const List *columns)
{
	RpRowFormat *format = palloc0(sizeof(RpRowFormat));
	uint8 binary;
	ListCell *cell;

	format->answer = answer;
	format->binary = columns_are_portable(desc, columns);
	format->columns = palloc0(sizeof(FormatColumn) * list_length(columns) + 1);
	format->row =
		AllocSetContextCreate(CurrentMemoryContext, "replp2p copied row", ALLOCSET_DEFAULT_SIZES);
	binary = format->binary;
	/* the receiver expects all names in one reply */
	rp_answer_reserve(answer, (size_t) list_length(columns) * 2 * NAMEDATALEN);
	rp_answer_put(answer, &binary, 1);
	rp_answer_put_u32(answer, (uint32) list_length(columns));
	foreach(cell, columns)
	{
		FormatColumn *column = &format->columns[format->ncolumns++];
		Form_pg_attribute att = TupleDescAttr(desc, lfirst_int(cell) - 1);

		column->index = lfirst_int(cell) - 1;
		format->nneeded = Max(format->nneeded, lfirst_int(cell));
		column_prepare(format, column, att);
		rp_answer_put_value(answer, NameStr(att->attname));
	}
	if (format->binary)
	{
		const uint32 flags_and_extension[2] = {0, 0};

		rp_answer_put(answer, BINARY_SIGNATURE, BINARY_SIGNATURE_SIZE);
		rp_answer_put(answer, flags_and_extension, sizeof(flags_and_extension));
	}
	return format;
}

/* Add a value in text format, with its special characters escaped. */
static void
text_put(RpCopyAnswer *answer, const char *text)
{
	for (;;)
	{
		static const char special[] = "\b\f\n\r\t\v\\";
		static const char letters[] = "bfnrtv\\";
		size_t plain = strcspn(text, special);
		char escaped[2] = {'\\', 0};

		rp_answer_put(answer, text, plain);
		text += plain;
		if (*text == '\0')
			return;
		escaped[1] = letters[strchr(special, *text) - special];
		rp_answer_put(answer, escaped, 2);
		text++;
	}
}

/* Add a value in binary format. */
static void
binary_put(RpCopyAnswer *answer, const bytea *value)
{
	uint32 length = pg_hton32(VARSIZE(value) - VARHDRSZ);

	rp_answer_put(answer, &length, sizeof(length));
	rp_answer_put(answer, VARDATA(value), VARSIZE(value) - VARHDRSZ);
}

/* Add a NULL. */
static void
null_put(const RpRowFormat *format)
{
	const uint32 null = 0xffffffff;

	if (format->binary)
		rp_answer_put(format->answer, &null, sizeof(null));
	else
		rp_answer_put(format->answer, "\\N", 2);
}

/* Add a row. If slot is NULL, every column of the row is NULL. */
static void
row_put(RpRowFormat *format, TupleTableSlot *slot)
{
	uint16 count = pg_hton16((uint16) format->ncolumns);
	MemoryContext old = MemoryContextSwitchTo(format->row);

	if (format->binary)
		rp_answer_put(format->answer, &count, sizeof(count));
	for (int i = 0; i < format->ncolumns; i++)
	{
		FormatColumn *column = &format->columns[i];

		if (!format->binary && i > 0)
			rp_answer_put(format->answer, "\t", 1);
		if (slot == NULL || slot->tts_isnull[column->index])
			null_put(format);
		else if (format->binary)
			binary_put(format->answer,
					   rp_datum_bytes(&column->output, slot->tts_values[column->index]));
		else
			text_put(format->answer,
					 rp_output_text(&column->output, slot->tts_values[column->index]));
	}
	if (!format->binary)
		rp_answer_put(format->answer, "\n", 1);
	MemoryContextSwitchTo(old);
	MemoryContextReset(format->row);
}

void
rp_format_row(RpRowFormat *format, TupleTableSlot *slot)
{
	slot_getsomeattrs(slot, format->nneeded);
	row_put(format, slot);
}

void
rp_format_null_row(RpRowFormat *format)
{
	row_put(format, NULL);
}

void
rp_format_end(RpRowFormat *format)
{
	const uint16 trailer = 0xffff;

	if (format->binary)
		rp_answer_put(format->answer, &trailer, sizeof(trailer));
	MemoryContextDelete(format->row);
}
