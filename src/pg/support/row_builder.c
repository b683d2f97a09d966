/*
 * row_builder.c
 *	  Builds the rows of a set-returning function, column by column.
 *
 * Texts may come from a peer or from its server's messages, truncated to the size of a field in
 * shared memory. So each text is checked against the encoding of this database, and truncated where
 * it becomes invalid.
 */
#include "postgres.h"

#include "funcapi.h"
#include "mb/pg_wchar.h"
#include "nodes/execnodes.h"
#include "utils/builtins.h"
#include "utils/pg_lsn.h"
#include "utils/tuplestore.h"

#include "support/row_builder.h"

void
rp_row_begin(RpRow *row, FunctionCallInfo fcinfo)
{
	InitMaterializedSRF(fcinfo, 0);
	row->result = (ReturnSetInfo *) fcinfo->resultinfo;
	row->n = 0;
}

/* Set the next column to a value. */
static void
column_add(RpRow *row, Datum value)
{
	if (row->n >= RP_ROW_MAX_COLUMNS)
		elog(ERROR, "row has too many columns");
	row->values[row->n] = value;
	row->nulls[row->n] = false;
	row->n++;
}

void
rp_row_null(RpRow *row)
{
	column_add(row, (Datum) 0);
	row->nulls[row->n - 1] = true;
}

void
rp_row_bool(RpRow *row, bool value)
{
	column_add(row, BoolGetDatum(value));
}

void
rp_row_int32(RpRow *row, int32 value)
{
	column_add(row, Int32GetDatum(value));
}

void
rp_row_int64(RpRow *row, int64 value)
{
	column_add(row, Int64GetDatum(value));
}

void
rp_row_oid(RpRow *row, Oid value)
{
	column_add(row, ObjectIdGetDatum(value));
}

void
rp_row_datum(RpRow *row, Datum value, bool isnull)
{
	if (isnull)
		rp_row_null(row);
	else
		column_add(row, value);
}

/* Return how many bytes of a text are valid in the database's encoding. */
static int
valid_length(const char *value)
{
	return pg_encoding_verifymbstr(GetDatabaseEncoding(), value, (int) strlen(value));
}

void
rp_row_text(RpRow *row, const char *value)
{
	if (value == NULL || value[0] == '\0')
		rp_row_null(row);
	else
		column_add(row, PointerGetDatum(cstring_to_text_with_len(value, valid_length(value))));
}

void
rp_row_name(RpRow *row, const char *value)
{
	if (value == NULL || value[0] == '\0')
		rp_row_null(row);
	else
		column_add(row, DirectFunctionCall1(namein,
											CStringGetDatum(pnstrdup(value, valid_length(value)))));
}

void
rp_row_time(RpRow *row, TimestampTz value)
{
	if (value == 0)
		rp_row_null(row);
	else
		column_add(row, TimestampTzGetDatum(value));
}

void
rp_row_interval(RpRow *row, int64 microseconds)
{
	Interval *interval = palloc0(sizeof(Interval));

	interval->time = microseconds;
	column_add(row, IntervalPGetDatum(interval));
}

void
rp_row_lsn(RpRow *row, XLogRecPtr value)
{
	if (value == InvalidXLogRecPtr)
		rp_row_null(row);
	else
		column_add(row, LSNGetDatum(value));
}

/*
 * Store the row. If the SQL function is declared with fewer columns, the declaration is of an older
 * release. New columns are only added at the end, so it gets the first ones until ALTER EXTENSION
 * ... UPDATE.
 */
void
rp_row_end(RpRow *row)
{
	if (row->n < row->result->setDesc->natts)
		ereport(ERROR, errcode(ERRCODE_OBJECT_NOT_IN_PREREQUISITE_STATE),
				errmsg("a function of replp2p has %d columns, but is declared with %d", row->n,
					   row->result->setDesc->natts),
				errhint("Restart the server. The extension is newer than the library that the "
						"server has loaded."));
	tuplestore_putvalues(row->result->setResult, row->result->setDesc, row->values, row->nulls);
	row->n = 0;
}
