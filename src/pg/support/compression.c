/*
 * compression.c
 *	  Compresses the values of another node so that they fit wherever they did on their origin.
 *
 * An entry of a B-tree and a row have a maximum size, which applies after compression. Values
 * arrive uncompressed, and the client on the origin has chosen their form: by a setting, or by
 * copying a value from another table. Such a copy stays compressed even if it is short, or if its
 * column has STORAGE PLAIN or EXTERNAL. Each method compresses some values better than the other
 * one. So the server can fail here where it has succeeded on the origin.
 *
 * Values that may not fit therefore get the method of their column, and then the better one. The
 * table stores the compressed values, too, so that an index can be built later.
 *
 * Called by rows/row.c and transfer/store_rows.c.
 */
#include "postgres.h"

#include "access/detoast.h"
#include "access/heaptoast.h"
#include "access/toast_compression.h"
#include "access/toast_internals.h"
#include "catalog/pg_type.h"
#include "fmgr.h"
#include "utils/lsyscache.h"

#include "support/compression.h"

/* No method compresses to less than this fraction. */
#define BEST_RATIO 255
/* What is left of a value in a row after the server has moved it to the TOAST table. */
#define MOVED_BYTES MAXALIGN(TOAST_POINTER_SIZE)

/* Values that share a limited space. */
typedef struct Space
{
	TupleTableSlot *row;
	const AttrNumber *columns;
	int ncolumns;
	int64 enough; /* values with so many bytes in all need nothing */
	Size largest; /* no value fits that has more bytes */
} Space;

/* Return the place of value i, or NULL if it has no variable length. */
static Datum *
value_at(const Space *space, int i)
{
	int a = space->columns[i] - 1;

	return a >= 0 && !space->row->tts_isnull[a] &&
				   TupleDescAttr(space->row->tts_tupleDescriptor, a)->attlen == -1
			   ? &space->row->tts_values[a]
			   : NULL;
}

static Size
size_of(Datum value)
{
	return VARSIZE_ANY(DatumGetPointer(value));
}

static bool
values_fit(const Space *space)
{
	int64 size = 0;

	for (int i = 0; i < space->ncolumns; i++)
	{
		const Datum *value = value_at(space, i);

		if (value != NULL)
			size += VARATT_IS_EXTERNAL(DatumGetPointer(*value)) ? toast_datum_size(*value)
																: size_of(*value);
	}
	return size <= space->enough;
}

/* Return a form of the value that is shorter, and can fit. Otherwise return the value itself. */
static Datum
shortened(Datum value, char method, Size largest)
{
	Datum result;

#ifndef USE_LZ4
	if (method == TOAST_LZ4_COMPRESSION)
		return value;
#endif
	if (VARATT_IS_EXTERNAL(DatumGetPointer(value)) || size_of(value) > BEST_RATIO * largest)
		return value;
	result = toast_compress_datum(PointerGetDatum(PG_DETOAST_DATUM(value)), method);
	if (DatumGetPointer(result) == NULL)
		return value;
	return size_of(result) < Min(size_of(value), largest) ? result : value;
}

static char
method_of(const FormData_pg_attribute *column, bool is_own)
{
	char own = CompressionMethodIsValid(column->attcompression) ? column->attcompression
																: (char) default_toast_compression;

	return (own == TOAST_LZ4_COMPRESSION) == is_own ? TOAST_LZ4_COMPRESSION
													: TOAST_PGLZ_COMPRESSION;
}

/* Try the method of each column, or the other one. */
static void
values_shorten(const Space *space, bool with_own_method)
{
	for (int i = 0; i < space->ncolumns; i++)
	{
		Datum *value = value_at(space, i);
		const FormData_pg_attribute *column;

		if (value == NULL)
			continue;
		column = TupleDescAttr(space->row->tts_tupleDescriptor, space->columns[i] - 1);
		if (TypeIsToastable(column->atttypid))
			*value = shortened(*value, method_of(column, with_own_method), space->largest);
	}
}

static void
values_compress(const Space *space)
{
	if (values_fit(space))
		return;
	values_shorten(space, true);
	if (!values_fit(space))
		values_shorten(space, false);
}

/* An entry of a B-tree can have a third of a page. A quarter leaves room for short columns. */
void
rp_indexed_values_compress(TupleTableSlot *row, const AttrNumber *columns, int n)
{
	values_compress(&(Space) {row, columns, n, TOAST_TUPLE_THRESHOLD, BLCKSZ / 3});
}

static bool
is_plain(const FormData_pg_attribute *column)
{
	return column->attlen == -1 && column->attstorage == TYPSTORAGE_PLAIN &&
		   !column->attisdropped && TypeIsToastable(column->atttypid);
}

bool
rp_has_plain_values(TupleDesc desc)
{
	for (int a = 0; a < desc->natts; a++)
	{
		if (is_plain(TupleDescAttr(desc, a)))
			return true;
	}
	return false;
}

void
rp_plain_values_compress(TupleTableSlot *row)
{
	TupleDesc desc = row->tts_tupleDescriptor;
	AttrNumber columns[MaxHeapAttributeNumber];
	Space space = {row, columns, 0, MaxHeapTupleSize, MaxHeapTupleSize};

	space.enough -= MAXALIGN(SizeofHeapTupleHeader + BITMAPLEN(desc->natts));
	for (int a = 0; a < desc->natts; a++)
	{
		const FormData_pg_attribute *column = TupleDescAttr(desc, a);

		if (row->tts_isnull[a])
			continue;
		space.enough -= MAXIMUM_ALIGNOF;
		if (column->attlen == -1 && column->attstorage == TYPSTORAGE_PLAIN)
			columns[space.ncolumns++] = column->attnum;
		else
			space.enough -= column->attlen == -1 ? MOVED_BYTES : column->attlen;
	}
	values_compress(&space);
}
