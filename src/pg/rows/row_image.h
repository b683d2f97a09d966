/*
 * row_image.h
 *	  Images of rows: what the conflict history and failed_changes keep of a row, for users to read
 *	  and for revert_conflict() to restore.
 *
 * An image has two forms: jsonb for reading and searching, and an exact text[] of pairs {column
 * name, value}. jsonb alone is not exact: it does not distinguish SQL NULL from a jsonb null, and
 * loses the bounds of arrays and the formatting of json. The text of a value is written by its
 * type's output function under the fixed settings of a worker (node/workers/worker.c), so the input
 * function restores it exactly. Since columns are named, an image stays usable when columns are
 * added or dropped.
 */
#ifndef RP_ROWIMAGE_H
#define RP_ROWIMAGE_H

#include "postgres.h"

#include "access/tupdesc.h"
#include "executor/tuptable.h"
#include "utils/array.h"

/*
 * Maximum size of a row that the conflict history or failed_changes keeps an image of. jsonb is
 * limited to 256 MB, and the history is not an archive.
 */
#ifndef RP_MAX_IMAGE_BYTES
#define RP_MAX_IMAGE_BYTES ((Size) 16 * 1024 * 1024)
#endif

/* One column of a row, as rp_image_make() takes it. */
typedef struct RpImageColumn
{
	const char *name;
	Oid type;
	Datum value;
	bool isnull;
} RpImageColumn;

/* A row as the conflict history and failed_changes keep it, in a readable and an exact form. */
typedef struct RpRowImage
{
	bool present; /* false if there is no such row, or if it exceeds RP_MAX_IMAGE_BYTES */
	Datum json;   /* the row as jsonb, for reading and searching */
	Datum exact;  /* the row as a text[][2] of column names and values, for restoring it; or 0 */
} RpRowImage;

/*
 * Store the columns of the row in slot in the array out, for rp_image_make(), and return their
 * number. Dropped and generated columns are left out. So are the attributes whose element in
 * leave_out is true; leave_out may be NULL. out must have room for all attributes.
 */
int rp_image_columns(TupleDesc desc, TupleTableSlot *slot, const bool *leave_out,
					 RpImageColumn *out);
/* Likewise, for the stored generated columns, which rp_image_columns() leaves out. */
int rp_image_generated(TupleDesc desc, TupleTableSlot *slot, RpImageColumn *out);
/*
 * Build *image from the columns of a row, in CurrentMemoryContext. This runs output functions,
 * which may be user-defined. So the caller must have switched to the role that may run that code.
 */
void rp_image_make(const RpImageColumn *columns, int ncolumns, RpRowImage *image);
/* Return whether rp_image_make() would make an image. This can run output functions, too. */
bool rp_image_fits(const RpImageColumn *columns, int ncolumns);
/*
 * Like rp_image_make(), for a row that is nowhere else. It may be four times as large. Beyond
 * that, the image has no exact form, and is that of rp_image_json().
 */
void rp_image_make_whole(const RpImageColumn *columns, int ncolumns, RpRowImage *image);
/* Like rp_image_make(), but return only the jsonb. A note replaces values that do not fit. */
Datum rp_image_json(const RpImageColumn *columns, int ncolumns);

/*
 * Split the exact form of an image (RpRowImage.exact) into the palloc'd arrays *names and *values,
 * and return the number of columns. A NULL pointer in *values means an SQL NULL.
 */
int rp_image_read(Datum exact, char ***names, char ***values);

#endif /* RP_ROWIMAGE_H */
