/*
 * datum_text.h
 *	  Returns the text of a value, with a bounded amount of memory.
 */
#ifndef RP_VALUES_DATUM_TEXT_H
#define RP_VALUES_DATUM_TEXT_H

#include "postgres.h"

#include "fmgr.h"

/*
 * Return a text from which the input function of `type` reads this value, which is not NULL. It is
 * allocated in CurrentMemoryContext. ERROR (program_limit_exceeded) if it is too large, or
 * would lose what follows a zero byte.
 */
char *rp_datum_text(Oid type, Datum value);
/* The same, with a limit: the bytes of the text and of all its parts are taken from *budget. */
char *rp_datum_text_within(Oid type, Datum value, size_t *budget);
/* The same, for a caller that has the output function. Simple types then need no lookup. */
char *rp_output_text(FmgrInfo *output, Datum value);
/* Call the send function of a portable type. ERROR if the result would lose a zero byte. */
bytea *rp_datum_bytes(FmgrInfo *send, Datum value);

#endif /* RP_VALUES_DATUM_TEXT_H */
