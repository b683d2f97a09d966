/*
 * decode_composite.h
 *	  Returns the text of a value that contains composite values, without a lock on their types.
 */
#ifndef RP_CAPTURE_DECODE_COMPOSITE_H
#define RP_CAPTURE_DECODE_COMPOSITE_H

#include "postgres.h"

/* Return whether the text of a type must come from rp_decode_composite(). */
bool rp_type_is_taken_apart(Oid type);
/*
 * Return the text that the output function of `type` returns for a value that is not NULL. It is
 * allocated in CurrentMemoryContext. Only decoding callbacks may call this.
 */
char *rp_decode_composite(Oid type, Datum value);

#endif /* RP_CAPTURE_DECODE_COMPOSITE_H */
