/*
 * row_decode.h
 *	  Converts the values of a change into local datums.
 */
#ifndef RP_ROWS_ROW_DECODE_H
#define RP_ROWS_ROW_DECODE_H

#include "postgres.h"

#include "rows/relation.h"

/*
 * Convert the sent values of a row to Datums, and store them in the local columns of slot. slot is
 * virtual and is cleared first; columns without a value are null. For each local attribute, given[]
 * is set to whether the change has a value, and unavailable[] to whether it is an unchanged TOAST
 * value that was not sent. Both arrays may be NULL. Input functions run as the table's owner.
 */
void rp_values_to_slot(RpRelationMap *map, const P2pValue *values, TupleTableSlot *slot,
					   bool *given, bool *unavailable);
/*
 * Return true if rp_values_to_slot() is certain to raise no ERROR for values, and false if that is
 * not known. values may be NULL.
 */
bool rp_values_are_plain(const RpRelationMap *map, const P2pValue *values);

/* Read a text or binary value of this type, into CurrentMemoryContext. ERROR if it does not fit. */
Datum rp_value_decode(const P2pValue *value, Oid type);
/*
 * Return a palloc'd copy of text that is valid in the encoding of the database. If text is invalid,
 * its non-ASCII bytes are replaced by question marks. Use this for text that may contain bytes from
 * another member, such as an error message.
 */
char *rp_text_valid(const char *text);

#endif /* RP_ROWS_ROW_DECODE_H */
