/*
 * row_image.h
 *	  Images of rows: what the conflict history and failed_changes keep of a row, for users to read
 *	  and for revert_conflict() to restore.
 *
 * An image has two forms: jsonb for reading and searching, and an exact text[] of pairs {column
 * name, value}. jsonb alone is not exact: it does not distinguish SQL NULL from a jsonb null, and
 * loses the bounds of arrays and the formatting of json. The text of a value is written by its
 * type's output function under the fixed settings of a worker (node/worker.c), so the input
 * function restores it exactly. Since columns are named, an image stays usable when columns are
 * added or dropped.
 */
#ifndef RP_ROWIMAGE_H
#define RP_ROWIMAGE_H

#include "postgres.h"

#include "access/tupdesc.h"
#include "executor/tuptable.h"
#include "utils/array.h"

/* Larger rows have no image: jsonb is limited to 256 MB, and the history is not an archive. */
#ifndef RP_MAX_IMAGE_BYTES
#define RP_MAX_IMAGE_BYTES ((Size) 16 * 1024 * 1024)
#endif

/* One column of a row. */
typedef struct RpImageColumn
{
	const char *name;
	Oid type;
	Datum value;
	bool isnull;
} RpImageColumn;

typedef struct RpRowImage
{
	bool present; /* false: there is no such row, or it is too large */
	Datum json;   /* jsonb */
	Datum exact;  /* text[][2] */
} RpRowImage;

/*
 * Return the columns of the row in slot, without dropped and generated ones and without those for
 * which leave_out is true (by attribute; may be NULL). out must have room for all attributes.
 * Returns their number.
 */
int rp_image_columns(TupleDesc desc, TupleTableSlot *slot, const bool *leave_out,
					 RpImageColumn *out);
/*
 * Create the image in CurrentMemoryContext. This runs output functions and casts to json that may
 * be a user's, so the caller must have switched to the user whose code may run.
 */
void rp_image_make(const RpImageColumn *columns, int ncolumns, RpRowImage *image);

/* Read an exact image; return the number of columns. A NULL pointer in *values means SQL NULL. */
int rp_image_read(Datum exact, char ***names, char ***values);

#endif /* RP_ROWIMAGE_H */
