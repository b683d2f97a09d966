/*
 * unfit.c
 *	  Tells why the receiver cannot store a row, without quoting a value.
 *
 * pg_monitor can read the reason of a waiting key, and the message of an error often quotes the
 * row. So the reason has only the code of the error and the names of objects, for example
 *
 *	  unfit: column "kind" does not accept the value (error 22P02, see the server log); alter ...
 *
 * Called by write_rows.c.
 */
#include "postgres.h"

#include "feeds/unfit.h"
#include "support/attempt.h"

bool
rp_error_is_of_row(int sqlerrcode)
{
	int category = ERRCODE_TO_CATEGORY(sqlerrcode);

	/* the first class includes a malformed message */
	return rp_error_is_lasting(sqlerrcode) && category != ERRCODE_CONNECTION_EXCEPTION &&
		   category != ERRCODE_INVALID_TRANSACTION_STATE && category != ERRCODE_SYSTEM_ERROR &&
		   sqlerrcode != ERRCODE_DATA_CORRUPTED && sqlerrcode != ERRCODE_INDEX_CORRUPTED &&
		   !rp_error_is_pause(sqlerrcode);
}

static char *
reason_make(const ErrorData *error, const char *problem, const char *remedy)
{
	return psprintf("unfit: %s (error %s; see the server log); %s, or change the row at the sender",
					problem, unpack_sql_state(error->sqlerrcode), remedy);
}

char *
rp_unfit_reason(const ErrorData *error, const char *column)
{
	/* a function of a user can put any value into the fields, but only from its language */
	bool has_names = error->domain != NULL && strncmp(error->domain, "postgres", 8) == 0;
	int code = error->sqlerrcode;

	Assert(error->elevel == ERROR);
	if (code == ERRCODE_UNTRANSLATABLE_CHARACTER && column != NULL)
		return reason_make(error,
						   psprintf("column \"%s\" has a character that this encoding lacks",
									column),
						   "use a database in UTF8");
	if (column != NULL)
		return reason_make(error, psprintf("column \"%s\" does not accept the value", column),
						   "alter the column or its type");
	if (code == ERRCODE_NOT_NULL_VIOLATION && has_names && error->column_name != NULL)
		return reason_make(error, psprintf("column \"%s\" is NOT NULL", error->column_name),
						   "drop that constraint, give a column that is not sent a default");
	if (code == ERRCODE_CHECK_VIOLATION && has_names && error->constraint_name != NULL)
		return reason_make(error, psprintf("constraint \"%s\" is violated", error->constraint_name),
						   "change or drop it");
	if (code == ERRCODE_PROGRAM_LIMIT_EXCEEDED)
		return reason_make(error, "the row or an index entry is too large",
						   "change the index or the storage of the column");
	return reason_make(error,
					   "the expression of a default, generated column, constraint or index fails",
					   "correct it");
}
