/*
 * row_builder.h
 *	  Builds the rows of a set-returning function, column by column. Callers need no column numbers.
 */
#ifndef RP_ROWBUILDER_H
#define RP_ROWBUILDER_H

#include "postgres.h"

#include "access/xlogdefs.h"
#include "fmgr.h"
#include "utils/timestamp.h"

#define RP_ROW_MAX_COLUMNS 24

typedef struct RpRow
{
	struct ReturnSetInfo *result;
	int n;
	Datum values[RP_ROW_MAX_COLUMNS];
	bool nulls[RP_ROW_MAX_COLUMNS];
} RpRow;

/* Start the result of a function that returns SETOF record. */
void rp_row_begin(RpRow *row, FunctionCallInfo fcinfo);
void rp_row_null(RpRow *row);
void rp_row_bool(RpRow *row, bool value);
void rp_row_int32(RpRow *row, int32 value);
void rp_row_int64(RpRow *row, int64 value);
void rp_row_oid(RpRow *row, Oid value);
/* Set the next column to a value of any type. */
void rp_row_datum(RpRow *row, Datum value, bool isnull);
/*
 * Set the next column to a text or name; NULL if value is NULL or empty. A value that is invalid in
 * the database's encoding is truncated.
 */
void rp_row_text(RpRow *row, const char *value);
void rp_row_name(RpRow *row, const char *value);
/*
 * Set the next column to a time; NULL if value is 0. Stamps can be passed, too: they have the same
 * unit and epoch.
 */
void rp_row_time(RpRow *row, TimestampTz value);
void rp_row_interval(RpRow *row, int64 microseconds);
/* Set the next column to a WAL position; NULL if it is invalid. */
void rp_row_lsn(RpRow *row, XLogRecPtr value);
/* Add the row to the result and start the next one. All columns must be set. */
void rp_row_end(RpRow *row);

#endif /* RP_ROWBUILDER_H */
