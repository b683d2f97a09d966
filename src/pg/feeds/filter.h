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
	List *texts; /* char *: the values as the filter has them */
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

/*
 * Return a filter whose texts mean in each session what they mean in this one. For example,
 * "01.02.2027" becomes "2027-02-01". ERROR as for rp_filter_make().
 */
Jsonb *rp_filter_canonical(Jsonb *filter, Oid table);
/* Return a filter in which each column has the name that rename(name, arg) returns. */
typedef const char *(*RpColumnRename)(const char *name, const void *arg);
Jsonb *rp_filter_renamed(Jsonb *filter, RpColumnRename rename, const void *arg);
/* Return the names (char *) of the columns of a filter. */
List *rp_filter_columns(Jsonb *filter);
/* Return whether two filters, which may be NULL, have the same columns and texts. */
bool rp_filters_are_equal(Jsonb *a, Jsonb *b);

/* Return the conditions as an SQL expression; "true" if there are none. */
char *rp_filter_clause(const List *conditions);

#endif /* RP_FEEDS_FILTER_H */
