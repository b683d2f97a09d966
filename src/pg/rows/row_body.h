/*
 * row_body.h
 *	  One row as bytes that stay readable when the table's columns change. Displaced rows are kept
 *	  in this form, and so are the keys of the rows that displace them.
 */
#ifndef RP_ROWBODY_H
#define RP_ROWBODY_H

#include "rows/relation.h"

/*
 * Encode row as a "row body" in CurrentMemoryContext: bytes that name their columns, and so stay
 * readable when the table's columns change. If key_only is true, only the key's values are
 * included.
 */
bytea *rp_rowbody_encode(RpOpenRelation *open, TupleTableSlot *row, bool key_only);
/*
 * Decode bytes from rp_rowbody_encode() into the virtual slot, as a row of the table in its present
 * form. The values are allocated in CurrentMemoryContext. If only a key was encoded, the other
 * columns are null. Otherwise a column that was added since gets the value that ALTER TABLE ADD
 * COLUMN gave to existing rows, or its default. This switches to the table's owner to run the
 * owner's code.
 */
void rp_rowbody_decode(RpOpenRelation *open, bytea *bytes, TupleTableSlot *slot);
/*
 * Parse bytes from rp_rowbody_encode() without converting the values to Datums. Set *relation to
 * the description of the columns, and return the values in that order. Allocates in
 * CurrentMemoryContext.
 */
const P2pValue *rp_rowbody_read(bytea *bytes, P2pRelation *relation);
/*
 * Fill *relation with the description of rel that a row body contains, in CurrentMemoryContext. key
 * has the attribute numbers (from 1) of the table's key. With this and rp_rowbody_values(), many
 * rows of a table can be sent with one description.
 */
void rp_rowbody_describe(Relation rel, const Bitmapset *key, P2pRelation *relation);
/*
 * Encode the values of row in the column order of rp_rowbody_describe(), in CurrentMemoryContext.
 * If `only` is not NULL, it has the attribute numbers (from 1) to encode, and the other values are
 * absent.
 */
P2pValue *rp_rowbody_values(Relation rel, const Bitmapset *only, TupleTableSlot *row);
/*
 * Encode the key columns of row as a row body that does not mention the other columns. key has
 * their attribute numbers (from 1).
 */
bytea *rp_rowbody_key_encode(Relation rel, const Bitmapset *key, TupleTableSlot *row);
/*
 * Decode the key columns (attribute numbers from 1) of an encoded row or key into the virtual slot.
 * Most other columns are null. Input functions run as role. No code of users runs.
 */
void rp_rowbody_key_decode(TupleDesc desc, Oid role, const Bitmapset *key, bytea *bytes,
						   TupleTableSlot *slot);
/*
 * Return rp_key_hash() of the encoded row or key in bytes. slot receives the decoded key, and must
 * have the tuple descriptor of map. map can come from rp_relation_map_for_reading(), which needs no
 * lock on the table.
 */
RpKeyHash rp_rowbody_key_hash(RpRelationMap *map, bytea *bytes, TupleTableSlot *slot);
/*
 * Return a copy of the encoded row in bytes, adapted to a schema change of one column. The column
 * is renamed to new_name, or removed if new_name is empty. If its type has changed, change is the
 * description from schema/late_rows/retype.c, and the value is converted to the type of att. The
 * caller must then have switched to the table's owner. Otherwise change is NULL.
 */
bytea *rp_rowbody_alter(bytea *bytes, const char *column, const char *new_name, const char *change,
						Form_pg_attribute att);
/*
 * The same for a new column. `array` is the text of an array with its value, or NULL for an SQL
 * NULL. A key stays as it is.
 */
bytea *rp_rowbody_add(bytea *bytes, Form_pg_attribute att, const char *array);
/*
 * Compare the keys of the rows a and b, which must differ, and return a number less than or greater
 * than 0. The order is the same on every node, but it is not the sort order of the keys' types.
 */
int rp_rowbody_key_compare(RpOpenRelation *open, TupleTableSlot *a, TupleTableSlot *b);

#endif /* RP_ROWBODY_H */
