/*
 * unfit.h
 *	  Tells why the receiver cannot store a row, without quoting a value.
 */
#ifndef RP_FEEDS_UNFIT_H
#define RP_FEEDS_UNFIT_H

#include "postgres.h"

/* Return whether an ERROR can have its cause in one received row, and would then recur. */
bool rp_error_is_of_row(int sqlerrcode);
/*
 * Return the reason for the view waiting_rows, in CurrentMemoryContext. `column` is the one whose
 * value was being read, or NULL.
 */
char *rp_unfit_reason(const ErrorData *error, const char *column);

#endif /* RP_FEEDS_UNFIT_H */
