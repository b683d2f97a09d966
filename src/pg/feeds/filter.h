/*
 * filter.h
 *	  Which rows of a table a feed covers: a value, or a list of values, for some columns.
 */
#ifndef RP_FEEDS_FILTER_H
#define RP_FEEDS_FILTER_H

#include "postgres.h"

#include "executor/tuptable.h"
#include "fmgr.h"

#include "feeds/definitions.h"

/* The values that a filter allows in one column. */
typedef struct RpCondition
{
	const char *column;
	AttrNumber attnum; /* in the table for which the filter was made */
	Oid type;
	Oid collation;
	Oid equal;
	FmgrInfo *equal_function;
	List *texts; /* char *: the values as the user has written them */
	Datum *values;
} RpCondition;

/*
 * Return the conditions (RpCondition *) of a filter, for its table or for a partition of that. A
 * filter of NULL has none. ERROR if the filter does not fit the table. Runs no code of users.
 */
List *rp_filter_make(Jsonb *filter, Oid table);
/* Return whether a row of the table meets all conditions. */
bool rp_filter_covers(const List *conditions, TupleTableSlot *row);
/* Return whether a row could meet both lists of conditions. */
bool rp_filters_overlap(const List *a, const List *b);
/* Return the condition for a column, or NULL. */
const RpCondition *rp_filter_find(const List *conditions, const char *column);
/* Return the conditions as an SQL expression; "true" if there are none. */
char *rp_filter_clause(const List *conditions);

#endif /* RP_FEEDS_FILTER_H */
