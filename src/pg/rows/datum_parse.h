/*
 * datum_parse.h
 *	  Reads a value from its text, and runs no code of users.
 */
#ifndef RP_ROWS_DATUM_PARSE_H
#define RP_ROWS_DATUM_PARSE_H

#include "postgres.h"

/*
 * Like the input function of `type`, but no constraint of a domain is checked. `string` must come
 * from rp_datum_text(), and be valid in the encoding of the database. ERROR if it does not fit the
 * type. The result is allocated in CurrentMemoryContext.
 */
Datum rp_datum_parse(Oid type, int32 typmod, char *string);

#endif /* RP_ROWS_DATUM_PARSE_H */
