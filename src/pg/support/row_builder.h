/*
 * row_builder.h
 *	  Builds the rows of a set-returning function, column by column. Callers need no column numbers.
 */
#ifndef RP_ROWBUILDER_H
#define RP_ROWBUILDER_H

#include "postgres.h"

#include "access/xlogdefs.h"
#include "fmgr.h"
#include "nodes/execnodes.h"
#include "utils/timestamp.h"

#define RP_ROW_MAX_COLUMNS 24

/* The result row that a set-returning function is building. */
typedef struct RpRow
{
	struct ReturnSetInfo *result;
	int n; /* number of columns that are set so far */
	Datum values[RP_ROW_MAX_COLUMNS];
	bool nulls[RP_ROW_MAX_COLUMNS];
} RpRow;

/*
 * Start the materialized result of a function that returns SETOF record. For each row, set the
 * columns in order with the functions rp_row_*(), and then call rp_row_end().
 */
void rp_row_begin(RpRow *row, FunctionCallInfo fcinfo);
/* These functions set the next column of the row to NULL, or to a value of the named type. */
void rp_row_null(RpRow *row);
void rp_row_bool(RpRow *row, bool value);
void rp_row_int32(RpRow *row, int32 value);
void rp_row_int64(RpRow *row, int64 value);
void rp_row_oid(RpRow *row, Oid value);
/* Set the next column to a value of any type. */
void rp_row_datum(RpRow *row, Datum value, bool isnull);
/*
 * These two functions set the next column to a text or a name. The column is NULL if `value` is
 * NULL or empty. The value is truncated where it becomes invalid in the database's encoding.
 */
void rp_row_text(RpRow *row, const char *value);
void rp_row_name(RpRow *row, const char *value);
/*
 * Set the next column to a timestamptz, or to NULL if `value` is 0. A stamp can be passed too,
 * because it has the same unit and epoch.
 */
void rp_row_time(RpRow *row, TimestampTz value);
/* Set the next column to an interval. */
void rp_row_interval(RpRow *row, int64 microseconds);
/* Set the next column to a WAL position; NULL if it is invalid. */
void rp_row_lsn(RpRow *row, XLogRecPtr value);
/* Add the row to the result and start the next one. All columns must be set. */
void rp_row_end(RpRow *row);

#endif /* RP_ROWBUILDER_H */
