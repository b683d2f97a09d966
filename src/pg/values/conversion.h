/*
 * conversion.h
 *	  Converts values of a column whose type has changed since they were written.
 */
#ifndef RP_VALUES_CONVERSION_H
#define RP_VALUES_CONVERSION_H

#include "postgres.h"

#include "catalog/pg_attribute.h"
#include "nodes/pg_list.h"

#include "p2p_body.h"

/* The steps that convert a value from the type in which it was sent to a column's present type. */
typedef struct RpConversion RpConversion;

/*
 * Prepare the conversion of values from the type of the origin's column `sent` to the type of the
 * local column att, in CurrentMemoryContext. changes lists the column's later type changes in
 * order, as descriptions (char *) that schema/late_rows/retype.c has written. Return NULL if the
 * input functions of att can read the values directly. That is the case if the type is unchanged,
 * or the sent type does not exist here.
 */
RpConversion *rp_conversion_make(const P2pColumn *sent, const List *changes, Form_pg_attribute att);
/*
 * Like rp_conversion_make(), but for a column that was added after the row was written. array gives
 * the value that existing rows got when the column was added, as the text of an array with one
 * element. array is NULL if they got nulls. Never returns NULL.
 */
RpConversion *rp_fill_conversion(Form_pg_attribute att, const char *array, const List *changes);
/* Return whether the conversion evaluates a USING expression. conversion may be NULL. */
bool rp_conversion_computes(const RpConversion *conversion);
/*
 * Convert a sent value to the type of the local column, and set *isnull. The value may be an SQL
 * NULL. For a conversion from rp_fill_conversion(), pass NULL as value. row has all sent values of
 * the row for a USING expression, or is NULL. The caller must have switched to the table's owner.
 * Raises an ERROR if the result depends on settings or on an object that no longer exists, or if
 * the type does not accept the value.
 */
Datum rp_conversion_run(RpConversion *conversion, const P2pValue *value, const P2pValue *row,
						bool *isnull);

/*
 * Parse the text in array as an array of the type of column att, and return the array.
 * rp_fill_conversion() describes this text. Raises an ERROR unless the array has exactly one
 * element, because every later reader of the table relies on that.
 */
Datum rp_fill_check(Form_pg_attribute att, const char *array);

/* Return the rp_cast_code() of the casts that lead through a list of type OIDs now. */
char *rp_cast_code_of_types(const List *types);

#endif /* RP_VALUES_CONVERSION_H */
