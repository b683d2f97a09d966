/*
 * datum_parse.h
 *	  Reads a value from its text, and runs no code of users.
 */
#ifndef RP_VALUES_DATUM_PARSE_H
#define RP_VALUES_DATUM_PARSE_H

#include "postgres.h"

#include "fmgr.h"

/*
 * Like the input function of `type`, but no constraint of a domain is checked. `string` must come
 * from rp_datum_text(), and be valid in the encoding of the database. ERROR if it does not fit the
 * type. The result is allocated in CurrentMemoryContext.
 */
Datum rp_datum_parse(Oid type, char *string);

/*
 * Prepare *input so that InputFunctionCall() reads values as rp_datum_parse() does. That is faster
 * for many values. Returns the typioparam for the calls. The function keeps its caches in `memory`.
 */
Oid rp_input_prepare(Oid type, FmgrInfo *input, MemoryContext memory);

/* Return whether the input function of a type can check a domain, now or after a schema change. */
bool rp_input_may_check(Oid type);

#endif /* RP_VALUES_DATUM_PARSE_H */
