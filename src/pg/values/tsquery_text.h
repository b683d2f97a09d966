/*
 * tsquery_text.h
 *	  Returns a text of a tsquery from which the server reads an equal one.
 */
#ifndef RP_VALUES_TSQUERY_TEXT_H
#define RP_VALUES_TSQUERY_TEXT_H

#include "postgres.h"

/* Return the text, allocated in CurrentMemoryContext. ERROR if the query is nested too deeply. */
char *rp_tsquery_text(Datum value);

#endif /* RP_VALUES_TSQUERY_TEXT_H */
