/*
 * packed_rows.c
 *	  The rows of one conflict as bytes, from which their images are made when somebody reads them.
 *
 * Most conflicts are never looked at, and their rows differ in few columns. So each value is stored
 * once. The bytes stay readable when the table is gone, and after pg_upgrade:
 *
 *	  packed := u8 rows that are present (1 << RpPackedRow), { column }
 *	  column := block name, varint oid of a built-in type, for each present row: value
 *	  value  := 'a' (left out) | 'n' (NULL) | 's' (as the last block) | 'b' block
 *
 * A block has the result of the type's send function. A value of another type is stored as a text,
 * which is also how an image shows it. So reading runs no code of a user.
 *
 * Called by conflict/history.c and sql/revert_conflict.c.
 */
#include "postgres.h"

#include "access/detoast.h"
#include "access/transam.h"
#include "catalog/pg_type.h"
#include "lib/stringinfo.h"
#include "utils/datum.h"
#include "utils/guc.h"
#include "utils/lsyscache.h"

#include "p2p_buf.h"

#include "query/catalog.h"
#include "rows/packed_rows.h"
#include "rows/row_decode.h"
#include "support/pinned_settings.h"
#include "tables/replica_identity.h"
#include "values/datum_text.h"

#define LEFT_OUT 'a'
#define IS_NULL 'n'
#define AS_BEFORE 's'
#define IN_BLOCK 'b'
#define MAX_VARINT 10

PG_FUNCTION_INFO_V1(rp_unpack_row);

static bool
is_stored_as_binary(Oid type)
{
	return type < FirstGenbkiObjectId && rp_type_is_portable(type);
}

static void
varint_append(StringInfo out, uint64 value)
{
	P2pWriter writer;

	enlargeStringInfo(out, MAX_VARINT);
	p2p_writer_init(&writer, out->data + out->len, MAX_VARINT);
	p2p_put_varint(&writer, value);
	out->len += (int) writer.length;
}

static void
block_append(StringInfo out, const char *bytes, size_t length)
{
	varint_append(out, length);
	appendBinaryStringInfo(out, bytes, (int) length);
}

/* send is NULL if the value is stored as a text. */
static void
value_append(StringInfo out, Oid type, FmgrInfo *send, Datum value)
{
	appendStringInfoCharMacro(out, IN_BLOCK);
	if (send != NULL)
	{
		const bytea *bytes = rp_datum_bytes(send, value);

		block_append(out, VARDATA(bytes), VARSIZE(bytes) - VARHDRSZ);
	}
	else
	{
		const char *text = rp_datum_text(type, value);

		block_append(out, text, strlen(text));
	}
}

static void
column_append(StringInfo out, Form_pg_attribute att, const RpRowToPack *rows, uint8 present)
{
	Oid type = att->atttypid < FirstGenbkiObjectId ? att->atttypid : getBaseType(att->atttypid);
	bool is_binary = is_stored_as_binary(type);
	const Datum *last = NULL;
	int a = att->attnum - 1;
	FmgrInfo send;

	block_append(out, NameStr(att->attname), strlen(NameStr(att->attname)));
	varint_append(out, is_binary ? type : TEXTOID);
	if (is_binary)
	{
		Oid function;
		bool is_varlena;

		getTypeBinaryOutputInfo(type, &function, &is_varlena);
		fmgr_info(function, &send);
	}
	for (const RpRowToPack *row = rows; row < rows + RP_PACKED_ROWS; row++)
	{
		if ((present >> (row - rows) & 1) == 0)
			continue;
		if (row->leave_out != NULL && row->leave_out[a])
			appendStringInfoCharMacro(out, LEFT_OUT);
		else if (row->slot->tts_isnull[a])
			appendStringInfoCharMacro(out, IS_NULL);
		else if (last != NULL &&
				 (*last == row->slot->tts_values[a] ||
				  datum_image_eq(*last, row->slot->tts_values[a], att->attbyval, att->attlen)))
		{
			appendStringInfoCharMacro(out, AS_BEFORE);
			last = &row->slot->tts_values[a];
		}
		else
		{
			last = &row->slot->tts_values[a];
			value_append(out, type, is_binary ? &send : NULL, *last);
		}
	}
}

/* Return a row whose values can be replaced. The slot pins nothing, so it need not be dropped. */
static TupleTableSlot *
row_copy(TupleDesc desc, TupleTableSlot *row)
{
	TupleTableSlot *copy = MakeSingleTupleTableSlot(CreateTupleDescCopy(desc), &TTSOpsVirtual);

	slot_getallattrs(row);
	memcpy(copy->tts_values, row->tts_values, sizeof(Datum) * desc->natts);
	memcpy(copy->tts_isnull, row->tts_isnull, sizeof(bool) * desc->natts);
	return ExecStoreVirtualTuple(copy);
}

/*
 * Fetch each large value of the local row once. Its size, the comparisons and the applied row would
 * each read it again.
 */
static void
large_values_fetch(TupleDesc desc, const RpRowToPack *given, RpRowToPack *rows)
{
	TupleTableSlot *local = given[RP_PACKED_LOCAL].slot;
	size_t room = RP_MAX_IMAGE_BYTES;

	for (int a = 0; !TupIsNull(local) && a < desc->natts; a++)
	{
		bool isnull;
		Datum stored = slot_getattr(local, a + 1, &isnull);
		struct varlena *fetched;

		if (isnull || TupleDescAttr(desc, a)->attlen != -1 ||
			TupleDescAttr(desc, a)->attisdropped ||
			!VARATT_IS_EXTERNAL_ONDISK(DatumGetPointer(stored)) ||
			toast_raw_datum_size(stored) > room)
			continue;
		fetched = detoast_attr((struct varlena *) DatumGetPointer(stored));
		room -= VARSIZE(fetched);
		for (int r = 0; r < RP_PACKED_ROWS; r++)
		{
			if (TupIsNull(given[r].slot) || slot_getattr(given[r].slot, a + 1, &isnull) != stored)
				continue;
			if (rows[r].slot == given[r].slot)
				rows[r].slot = row_copy(desc, given[r].slot);
			rows[r].slot->tts_values[a] = PointerGetDatum(fetched);
		}
	}
}

bytea *
rp_rows_pack(TupleDesc desc, const RpRowToPack *given)
{
	RpImageColumn *columns = palloc_array(RpImageColumn, Max(desc->natts, 1));
	RpRowToPack rows[RP_PACKED_ROWS];
	uint8 present = 0;
	StringInfoData out;

	large_values_fetch(desc, given, memcpy(rows, given, sizeof(rows)));
	for (int r = 0; r < RP_PACKED_ROWS; r++)
	{
		if (!TupIsNull(rows[r].slot) &&
			rp_image_fits(columns,
						  rp_image_columns(desc, rows[r].slot, rows[r].leave_out, columns)))
			present |= 1 << r;
	}
	initStringInfo(&out);
	out.len = VARHDRSZ;
	appendStringInfoCharMacro(&out, (char) present);
	for (int a = 0; a < desc->natts; a++)
	{
		Form_pg_attribute att = TupleDescAttr(desc, a);

		if (!att->attisdropped && !att->attgenerated)
			column_append(&out, att, rows, present);
	}
	SET_VARSIZE(out.data, out.len);
	return (bytea *) out.data;
}

/* Read the values of a column. Return the kind of that of one row, and its block in *wanted. */
static uint8
values_read(P2pReader *reader, uint8 present, RpPackedRow which, P2pValue *wanted)
{
	P2pValue last = {P2P_VALUE_BINARY};
	uint8 wanted_kind = LEFT_OUT;

	for (RpPackedRow row = 0; row < RP_PACKED_ROWS; row++)
	{
		uint8 kind = (present >> row & 1) != 0 ? p2p_get_u8(reader) : LEFT_OUT;
		size_t length;

		if (kind == IN_BLOCK)
		{
			last.data = p2p_get_block(reader, p2p_reader_left(reader), &length);
			last.length = length;
		}
		else if (kind != LEFT_OUT && kind != IS_NULL && (kind != AS_BEFORE || last.data == NULL))
			p2p_reader_fail(reader);
		if (row != which)
			continue;
		wanted_kind = kind;
		*wanted = last;
	}
	return wanted_kind;
}

/* Any role can pass any bytes. The caller has pinned the settings. */
RpImageColumn *
rp_rows_unpack(const bytea *bytes, RpPackedRow which, int *ncolumns)
{
	RpImageColumn *columns = palloc_array(RpImageColumn, 1);
	P2pReader reader;
	uint8 present;

	p2p_reader_init(&reader, VARDATA_ANY(bytes), VARSIZE_ANY_EXHDR(bytes));
	present = p2p_get_u8(&reader);
	if (which >= RP_PACKED_ROWS || (present >> which & 1) == 0)
		return NULL;
	for (*ncolumns = 0; p2p_reader_left(&reader) > 0;)
	{
		char name[NAMEDATALEN];
		P2pValue value;
		uint8 kind;
		Oid type;

		p2p_get_text(&reader, name, sizeof(name));
		type = (Oid) p2p_get_varint(&reader);
		kind = values_read(&reader, present, which, &value);
		if (reader.bad || *ncolumns == MaxHeapAttributeNumber || get_typlen(type) == 0 ||
			!is_stored_as_binary(type))
			ereport(ERROR, errcode(ERRCODE_DATA_CORRUPTED), errmsg("malformed row image"),
					errhint("Check whether a table in schema replp2p was modified manually."));
		if (kind == LEFT_OUT)
			continue;
		columns = repalloc_array(columns, RpImageColumn, *ncolumns + 1);
		columns[(*ncolumns)++] =
			(RpImageColumn) {rp_text_valid(name), type,
							 kind == IS_NULL ? (Datum) 0 : rp_value_decode(&value, type),
							 kind == IS_NULL};
	}
	return columns;
}

/* SQL: unpack_row(packed_rows bytea, number integer). */
Datum
rp_unpack_row(PG_FUNCTION_ARGS)
{
	int level = rp_settings_pin_level();
	int n;
	const RpImageColumn *columns =
		rp_rows_unpack(PG_GETARG_BYTEA_PP(0), (RpPackedRow) PG_GETARG_UINT32(1), &n);
	Datum json = columns != NULL ? rp_image_json(columns, n) : (Datum) 0;

	AtEOXact_GUC(true, level);
	fcinfo->isnull = columns == NULL;
	return json;
}
