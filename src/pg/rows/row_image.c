/*
 * row_image.c
 *	  Images of rows: as jsonb, and as exact pairs of column name and text.
 *
 * conflict/history.c, conflict/siblings.c and apply/fail/failed_changes.c create them.
 * revert_conflict() reads them.
 */
#include "postgres.h"

#include "access/detoast.h"
#include "access/transam.h"
#include "catalog/pg_type.h"
#include "fmgr.h"
#include "nodes/makefuncs.h"
#include "utils/builtins.h"
#include "utils/fmgroids.h"
#include "utils/jsonb.h"
#include "utils/lsyscache.h"

#include "rows/row_image.h"
#include "server/compat_jsonb.h"
#include "support/attempt.h"
#include "support/scratch.h"
#include "values/datum_text.h"

/* The bytes that an image has left. The text of a value can be much larger than its stored form. */
typedef struct Room
{
	size_t stored;
	size_t text;
	const RpImageColumn *column; /* that is being measured */
} Room;

#define FULL_ROOM ((Room) {RP_MAX_IMAGE_BYTES, 8 * RP_MAX_IMAGE_BYTES})
/* A jsonb has 256 MB at most, and the text of a bytea is twice as large as the value. */
#define JSONB_ROOM ((Room) {4 * RP_MAX_IMAGE_BYTES, 7 * RP_MAX_IMAGE_BYTES})
#define TOO_LARGE "<too large to show>"
/* A larger array is shown as a string. to_jsonb() needs about 100 bytes for each element. */
#define MAX_ARRAY_BYTES (64 * 1024)

static bool column_fits(const RpImageColumn *column, Room *room);
static Datum value_text(const RpImageColumn *column);
static Jsonb *value_jsonb(const RpImageColumn *column);
static void put_pair(RpJsonbState *state, const RpImageColumn *column);

/* List the columns of a row that its image contains. */
int
rp_image_columns(TupleDesc desc, TupleTableSlot *slot, const bool *leave_out, RpImageColumn *out)
{
	int n = 0;

	slot_getallattrs(slot);
	for (int a = 0; a < desc->natts; a++)
	{
		Form_pg_attribute att = TupleDescAttr(desc, a);

		if (att->attisdropped || att->attgenerated || (leave_out != NULL && leave_out[a]))
			continue;
		out[n++] = (RpImageColumn) {NameStr(att->attname), att->atttypid, slot->tts_values[a],
									slot->tts_isnull[a]};
	}
	return n;
}

int
rp_image_generated(TupleDesc desc, TupleTableSlot *slot, RpImageColumn *out)
{
	int n = 0;

	slot_getallattrs(slot);
	for (int a = 0; a < desc->natts; a++)
	{
		Form_pg_attribute att = TupleDescAttr(desc, a);

		if (!att->attisdropped && att->attgenerated == ATTRIBUTE_GENERATED_STORED)
			out[n++] = (RpImageColumn) {NameStr(att->attname), att->atttypid, slot->tts_values[a],
										slot->tts_isnull[a]};
	}
	return n;
}

static Datum
json_build(const RpImageColumn *columns, int ncolumns)
{
	RpScratch scratch = rp_scratch_begin();
	RpJsonbState state = {0};

	rp_jsonb_push(&state, WJB_BEGIN_OBJECT, NULL);
	for (int i = 0; i < ncolumns; i++)
		put_pair(&state, &columns[i]);
	return rp_scratch_end_with(scratch, JsonbPGetDatum(JsonbValueToJsonb(
											rp_jsonb_push(&state, WJB_END_OBJECT, NULL))));
}

Datum
rp_image_json(const RpImageColumn *columns, int ncolumns)
{
	RpImageColumn *shown = palloc_array(RpImageColumn, Max(ncolumns, 1));
	Room room = FULL_ROOM;

	for (int i = 0; i < ncolumns; i++)
		shown[i] = column_fits(&columns[i], &room)
					   ? columns[i]
					   : (RpImageColumn) {columns[i].name, TEXTOID, CStringGetTextDatum(TOO_LARGE)};
	return json_build(shown, ncolumns);
}

/* Return the exact form of a row. ERROR if a value has no text. */
static Datum
image_exact(const RpImageColumn *columns, int ncolumns)
{
	Datum *texts = palloc(sizeof(Datum) * 2 * Max(ncolumns, 1));
	bool *nulls = palloc0(sizeof(bool) * 2 * Max(ncolumns, 1));
	int dims[] = {ncolumns, 2};
	int bounds[] = {1, 1};

	for (int i = 0; i < ncolumns; i++)
	{
		texts[2 * i] = CStringGetTextDatum(columns[i].name);
		nulls[2 * i + 1] = columns[i].isnull;
		if (!columns[i].isnull)
			texts[2 * i + 1] = value_text(&columns[i]);
	}
	return PointerGetDatum(
		construct_md_array(texts, nulls, 2, dims, bounds, TEXTOID, -1, false, TYPALIGN_INT));
}

static bool
columns_fit(const RpImageColumn *columns, int ncolumns, Room room)
{
	for (int i = 0; i < ncolumns; i++)
	{
		if (!column_fits(&columns[i], &room))
			return false;
	}
	return true;
}

bool
rp_image_fits(const RpImageColumn *columns, int ncolumns)
{
	return columns_fit(columns, ncolumns, FULL_ROOM);
}

/* Create both forms of an image, unless the row is too large. */
static void
image_make(const RpImageColumn *columns, int ncolumns, Room room, RpRowImage *image)
{
	memset(image, 0, sizeof(*image));
	if (!columns_fit(columns, ncolumns, room))
		return;
	image->exact = image_exact(columns, ncolumns);
	image->json = json_build(columns, ncolumns);
	image->present = true;
}

void
rp_image_make(const RpImageColumn *columns, int ncolumns, RpRowImage *image)
{
	image_make(columns, ncolumns, FULL_ROOM, image);
}

void
rp_image_make_whole(const RpImageColumn *columns, int ncolumns, RpRowImage *image)
{
	image_make(columns, ncolumns, JSONB_ROOM, image);
	if (!image->present)
		*image = (RpRowImage) {.present = true, .json = rp_image_json(columns, ncolumns)};
}

static void
text_measure(void *arg)
{
	Room *room = arg;

	(void) rp_datum_text_within(room->column->type, room->column->value, &room->text);
}

static bool
is_over_limit(int sqlerrcode)
{
	return ERRCODE_TO_CATEGORY(sqlerrcode) == ERRCODE_PROGRAM_LIMIT_EXCEEDED;
}

/* Return the bytes that a value counts. In jsonb, even a NULL element has an entry on each level.
 */
static size_t
stored_size(const RpImageColumn *column)
{
	size_t size = toast_raw_datum_size(column->value);
	const ArrayType *array;

	if (size > RP_MAX_IMAGE_BYTES || !OidIsValid(get_base_element_type(column->type)))
		return size;
	array = DatumGetArrayTypeP(column->value);
	return Max(size,
			   sizeof(JEntry) * ARR_NDIM(array) * ArrayGetNItems(ARR_NDIM(array), ARR_DIMS(array)));
}

/* Return whether a value is known to have a text that fits, if the stored value does. */
static bool
has_short_text(const RpImageColumn *column)
{
	Oid type = getBaseType(column->type);
	const text *value;

	if (type != TEXTOID && type != VARCHAROID && type != BPCHAROID)
		return type == BYTEAOID || type == NUMERICOID;
	value = DatumGetTextPP(column->value);
	return memchr(VARDATA_ANY(value), '\0', VARSIZE_ANY_EXHDR(value)) == NULL;
}

/* Return whether a value fits into an image. If so, subtract its size from *room. */
static bool
column_fits(const RpImageColumn *column, Room *room)
{
	Room left = {room->stored, room->text, column};
	size_t size;

	if (column->isnull || get_typlen(column->type) != -1)
		return true;
	size = stored_size(column);
	if (size > left.stored)
		return false;
	left.stored -= size;
	if (!has_short_text(column))
	{
		RpScratch scratch = rp_scratch_begin();
		bool fits = rp_attempt_if(text_measure, &left, is_over_limit) == NULL;

		rp_scratch_end(scratch);
		if (!fits)
			return false;
	}
	*room = left;
	return true;
}

/* Return a value as its type's output function writes it. */
static Datum
value_text(const RpImageColumn *column)
{
	RpScratch scratch = rp_scratch_begin();

	return rp_scratch_end_with(scratch,
							   CStringGetTextDatum(rp_datum_text(column->type, column->value)));
}

/* Convert an RpImageColumn by to_jsonb(). */
static void
column_convert(void *arg)
{
	RpImageColumn *column = arg;
	FmgrInfo to_jsonb;
	Const *of_type = makeNullConst(column->type, -1, InvalidOid);

	/* to_jsonb() finds the type of its argument in the expression that calls it */
	fmgr_info(F_TO_JSONB, &to_jsonb);
	fmgr_info_set_expr((Node *) makeFuncExpr(F_TO_JSONB, JSONBOID, list_make1(of_type), InvalidOid,
											 InvalidOid, COERCE_EXPLICIT_CALL),
					   &to_jsonb);
	column->value = FunctionCall1(&to_jsonb, column->value);
}

/*
 * Return a value as jsonb. It is a string if its type is not built in, because to_jsonb() would run
 * a cast of the type's owner. So is json that jsonb cannot represent, and the row of a catalog,
 * whose arrays stored_size() does not count.
 */
static Jsonb *
value_jsonb(const RpImageColumn *column)
{
	RpImageColumn converted = *column;
	Oid type = getBaseType(column->type);
	bool is_json = type == JSONOID || type == JSONARRAYOID;

	if (is_json && rp_attempt_catch_lasting(column_convert, &converted))
		return DatumGetJsonbP(converted.value);
	if (is_json || type >= FirstNormalObjectId || type_is_rowtype(type) ||
		type_is_rowtype(get_element_type(type)) ||
		(type_is_array(type) && stored_size(column) > MAX_ARRAY_BYTES))
		converted = (RpImageColumn) {.type = TEXTOID, .value = value_text(column)};
	column_convert(&converted);
	return DatumGetJsonbP(converted.value);
}

/* Add a column's name and value to the object that is being built. */
static void
put_pair(RpJsonbState *state, const RpImageColumn *column)
{
	JsonbValue item;

	item.type = jbvString;
	item.val.string.val = unconstify(char *, column->name);
	item.val.string.len = strlen(column->name);
	rp_jsonb_push(state, WJB_KEY, &item);
	if (column->isnull)
		item.type = jbvNull;
	else
		JsonbToJsonbValue(value_jsonb(column), &item);
	rp_jsonb_push(state, WJB_VALUE, &item);
}

/* Read the exact form of an image. */
int
rp_image_read(Datum exact, char ***names, char ***values)
{
	ArrayType *array = DatumGetArrayTypeP(exact);
	Datum *texts;
	bool *nulls;
	int n;

	deconstruct_array(array, TEXTOID, -1, false, TYPALIGN_INT, &texts, &nulls, &n);
	if (n % 2 != 0)
		ereport(ERROR, errcode(ERRCODE_DATA_CORRUPTED), errmsg("malformed row image"),
				errhint("Check whether a table in schema replp2p was modified manually."));
	n /= 2;
	*names = palloc(sizeof(char *) * Max(n, 1));
	*values = palloc(sizeof(char *) * Max(n, 1));
	for (int i = 0; i < n; i++)
	{
		if (nulls[2 * i])
			ereport(ERROR, errcode(ERRCODE_DATA_CORRUPTED), errmsg("malformed row image"),
					errhint("Check whether a table in schema replp2p was modified manually."));
		(*names)[i] = TextDatumGetCString(texts[2 * i]);
		(*values)[i] = nulls[2 * i + 1] ? NULL : TextDatumGetCString(texts[2 * i + 1]);
	}
	return n;
}
