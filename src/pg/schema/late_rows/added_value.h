/*
 * added_value.h
 *	  The value that all existing rows of a table have in a new column.
 *
 * Each value is the text of an array with one element, or NULL for the null value.
 */
#ifndef RP_SCHEMA_LATE_ROWS_ADDED_VALUE_H
#define RP_SCHEMA_LATE_ROWS_ADDED_VALUE_H

#include "postgres.h"

#include "schema/late_rows/columns.h"

/*
 * Read the value that the rows have in an added column, as the text of an array. Return false if
 * there are no rows. With compare, return false also if they have different values.
 */
bool rp_added_value_read(const RpColumn *column, bool compare, char **value);
/* Compute the value that a row would have got. Return false if that fails, as in a domain. */
bool rp_added_value_compute(const RpColumn *column, char **value);
/* ERROR unless the rows here have the value in an added column that the origin has sent. */
void rp_added_value_check(const RpColumn *column, bool known, const char *value);
/*
 * Give the rows that exist here, and their index entries, the value that they have on the other
 * node. The server reads the text by the functions of the type, which may check constraints of a
 * domain: as the table's owner.
 */
void rp_added_value_take_over(const RpColumn *column, const char *value);

#endif /* RP_SCHEMA_LATE_ROWS_ADDED_VALUE_H */
