/*
 * values.h
 *	  Values and keys of rows.
 */
#ifndef RP_ROWS_VALUES_H
#define RP_ROWS_VALUES_H

#include "postgres.h"

#include "rows/relation.h"

/*
 * Convert values and store them in the local columns of slot, which is virtual and cleared first.
 * Columns without a value are null. given and unavailable may be NULL. Input functions run as the
 * table's owner.
 */
void rp_values_to_slot(RpRelationMap *map, const P2pValue *values, TupleTableSlot *slot,
					   bool *given, bool *unavailable);
/*
 * Return whether rp_values_to_slot() certainly raises no ERROR for these values. False if that is
 * not known. values may be NULL.
 */
bool rp_values_are_plain(const RpRelationMap *map, const P2pValue *values);
/*
 * Return a value that was sent as text, for an input function. ERROR if it is invalid in the
 * encoding of the database.
 */
char *rp_value_text(const P2pValue *value);
/*
 * Return a text that is valid in the encoding of the database. If the given text is invalid, its
 * non-ASCII bytes are replaced by question marks. Use this for text that may contain bytes from
 * another member, such as an error message.
 */
char *rp_text_valid(const char *text);
/* Hash the key columns of slot. */
RpKeyHash rp_key_hash(RpRelationMap *map, TupleTableSlot *slot);

#endif /* RP_ROWS_VALUES_H */
