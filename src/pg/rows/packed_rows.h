/*
 * packed_rows.h
 *	  The rows of one conflict as bytes, from which their images are made when somebody reads them.
 */
#ifndef RP_ROWS_PACKED_ROWS_H
#define RP_ROWS_PACKED_ROWS_H

#include "postgres.h"

#include "rows/row_image.h"

/* ONLY APPEND: the conflict history stores them in this order, and the view has their numbers. */
typedef enum RpPackedRow
{
	RP_PACKED_KEY,
	RP_PACKED_LOCAL,
	RP_PACKED_REMOTE,
	RP_PACKED_APPLIED,
	RP_PACKED_ROWS
} RpPackedRow;

/* One row to pack. */
typedef struct RpRowToPack
{
	TupleTableSlot *slot;  /* NULL or empty: there is no such row */
	const bool *leave_out; /* as for rp_image_columns() */
} RpRowToPack;

/* A row that is too large for an image is left out. The rules of rp_image_make() apply. */
bytea *rp_rows_pack(TupleDesc desc, const RpRowToPack *given);

/* Return the columns of one row for rp_image_make(), or NULL if it is absent. */
RpImageColumn *rp_rows_unpack(const bytea *bytes, RpPackedRow which, int *ncolumns);

#endif /* RP_ROWS_PACKED_ROWS_H */
