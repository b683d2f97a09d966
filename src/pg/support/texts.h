/*
 * texts.h
 *	  Lists of texts, written as the server writes a value of type text[].
 */
#ifndef RP_SUPPORT_TEXTS_H
#define RP_SUPPORT_TEXTS_H

#include "postgres.h"

#include "nodes/pg_list.h"

/* Return a text[] with these elements, char *. */
Datum rp_texts_array(const List *texts);
/* Return the text of that array. */
char *rp_texts_join(const List *texts);
/* Return the elements of such a text. ERROR if it is none, or has a NULL. */
List *rp_texts_split(const char *array);

#endif /* RP_SUPPORT_TEXTS_H */
