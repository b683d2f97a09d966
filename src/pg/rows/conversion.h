/*
 * conversion.h
 *	  Converts values of a column whose type has changed since they were written.
 */
#ifndef RP_ROWS_CONVERSION_H
#define RP_ROWS_CONVERSION_H

#include "postgres.h"

#include "catalog/pg_attribute.h"
#include "nodes/pg_list.h"

#include "p2p_body.h"

/*
 * Markers in the description of a type change (schema/retype.c). schema/translate.c replaces an
 * input by its source: {type, number of the sent column, its type, its changes ...}, or for a
 * column that the row did not have {type, "", its value as an array or "", its changes ...}.
 */
#define RP_CHANGE_TIME "=now"
#define RP_USING "=using"
#define RP_USING_CODE "=code"
#define RP_USING_INPUT "=input"
#define RP_USING_SOURCE "=source"

typedef struct RpConversion RpConversion;

/*
 * Return a conversion from the type `sent` to the type of the local column, in
 * CurrentMemoryContext. changes lists the later type changes in order, as descriptions (char *)
 * that schema/retype.c has written. Return NULL if the column's own functions can read the values:
 * the type is unchanged, or the sent type does not exist here.
 */
RpConversion *rp_conversion_make(const P2pColumn *sent, const List *changes, Form_pg_attribute att);
/*
 * Like rp_conversion_make(), for a column that the row did not have. array is the text of an array
 * with one element: the value that existing rows got when the column was added. It is NULL if they
 * got nulls. Never returns NULL.
 */
RpConversion *rp_fill_conversion(Form_pg_attribute att, const char *array, const List *changes);
/* Return whether the conversion evaluates a USING expression. conversion may be NULL. */
bool rp_conversion_computes(const RpConversion *conversion);
/*
 * Convert a value, which may be null; for a column that the row did not have, value is NULL. row:
 * all values that were sent, or NULL. The caller has become the table's owner. ERROR if the result
 * depends on settings or on something that is gone, or the type does not accept the value.
 */
Datum rp_conversion_run(RpConversion *conversion, const P2pValue *value, const P2pValue *row,
						bool *isnull);

/*
 * Return a text that changes if a function of a user in an expression gets another body or owner,
 * or if another function takes its name.
 */
char *rp_expression_code(Node *expression);

/* Return whether the description of a type change calls a function of a user. */
bool rp_change_calls_functions(const char *description);
/*
 * Split the description of a type change into a list of alternating names and values. Return NIL if
 * it describes a shape (reshape.h), whose labels can be any text.
 */
List *rp_change_pairs(const char *description);

/*
 * Read an array as rp_fill_conversion() takes it. ERROR unless it has exactly one element of the
 * column's type: every later reader of the table relies on that.
 */
Datum rp_fill_check(Form_pg_attribute att, const char *array);

#endif /* RP_ROWS_CONVERSION_H */
