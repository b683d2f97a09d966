/*
 * texts.h
 *	  Converts lists of strings to and from the type text[] and its text representation.
 */
#ifndef RP_SUPPORT_TEXTS_H
#define RP_SUPPORT_TEXTS_H

#include "postgres.h"

#include "nodes/pg_list.h"

/* Return a text[] built from a list of C strings. */
Datum rp_texts_array(const List *texts);
/* Return the elements of a text[] as a list of C strings. Raises an ERROR for a NULL. */
List *rp_texts_list(Datum array);
/* Return a list of C strings as the text of an array, such as {a,b}, palloc'd. */
char *rp_texts_join(const List *texts);
/*
 * Parse the text of an array, such as {a,b}, into a list of C strings. Raises an ERROR if the array
 * is malformed, or contains a NULL.
 */
List *rp_texts_split(const char *array);
/* Compare two C strings of a list by their bytes, for list_sort(). */
int rp_texts_compare(const ListCell *a, const ListCell *b);
/* Return a copy of a list of C strings, in that order. */
List *rp_texts_sorted(const List *texts);
/* Return whether a result of rp_texts_sorted() contains a text. */
bool rp_texts_contain(const List *sorted, const char *text);

#endif /* RP_SUPPORT_TEXTS_H */
