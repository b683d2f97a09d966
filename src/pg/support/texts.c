/*
 * texts.c
 *	  Converts lists of strings to and from the type text[] and its text representation.
 */
#include "postgres.h"

#include "catalog/pg_type.h"
#include "utils/array.h"
#include "utils/builtins.h"
#include "utils/fmgroids.h"

#include "support/texts.h"

Datum
rp_texts_array(const List *texts)
{
	ArrayBuildState *array = initArrayResult(TEXTOID, CurrentMemoryContext, false);
	const ListCell *cell;

	foreach(cell, texts)
		(void) accumArrayResult(array, CStringGetTextDatum(lfirst(cell)), false, TEXTOID,
								CurrentMemoryContext);
	return makeArrayResult(array, CurrentMemoryContext);
}

char *
rp_texts_join(const List *texts)
{
	return OidOutputFunctionCall(F_ARRAY_OUT, rp_texts_array(texts));
}

List *
rp_texts_split(const char *array)
{
	return rp_texts_list(OidFunctionCall3(F_ARRAY_IN, CStringGetDatum(array),
										  ObjectIdGetDatum(TEXTOID), Int32GetDatum(-1)));
}

List *
rp_texts_list(Datum array)
{
	List *list = NIL;
	Datum *texts;
	int n;

	deconstruct_array(DatumGetArrayTypeP(array), TEXTOID, -1, false, TYPALIGN_INT, &texts, NULL,
					  &n);
	for (int i = 0; i < n; i++)
		list = lappend(list, TextDatumGetCString(texts[i]));
	return list;
}

int
rp_texts_compare(const ListCell *a, const ListCell *b)
{
	return strcmp(lfirst(a), lfirst(b));
}

List *
rp_texts_sorted(const List *texts)
{
	List *sorted = list_copy(texts);

	list_sort(sorted, rp_texts_compare);
	return sorted;
}

static int
text_search(const void *text, const void *cell)
{
	return strcmp(text, lfirst((const ListCell *) cell));
}

bool
rp_texts_contain(const List *sorted, const char *text)
{
	return sorted != NIL && bsearch(text, list_head(sorted), list_length(sorted), sizeof(ListCell),
									text_search) != NULL;
}
