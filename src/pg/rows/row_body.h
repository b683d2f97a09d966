/*
 * row_body.h
 *	  One row as bytes that stay readable when the table's columns change. Displaced rows are kept
 *	  in this form, and so are the keys of the rows that displace them.
 */
#ifndef RP_ROWBODY_H
#define RP_ROWBODY_H

#include "rows/relation.h"

/* Encode a row, or only its key, in CurrentMemoryContext. */
bytea *rp_rowbody_encode(RpOpenRelation *open, TupleTableSlot *row, bool key_only);
/*
 * Decode a row into slot (virtual) as a row of the table in its present form, with values in
 * CurrentMemoryContext. A column that the bytes lack is null if they contain only a key. Otherwise
 * it gets the value that ALTER TABLE ADD COLUMN gave to existing rows, or the column's default.
 * Runs code of the table's owner as that owner.
 */
void rp_rowbody_decode(RpOpenRelation *open, bytea *bytes, TupleTableSlot *slot);
/* Return the values in the bytes, and what describes their columns, in CurrentMemoryContext. */
const P2pValue *rp_rowbody_read(bytea *bytes, P2pRelation *relation);
/*
 * Build the two parts of a row body separately, to send many rows of one table. The first function
 * describes the table and its key (attribute numbers from 1). The second returns the values of the
 * columns in `only` (NULL: all columns). Both allocate in CurrentMemoryContext.
 */
void rp_rowbody_describe(Relation rel, const Bitmapset *key, P2pRelation *relation);
P2pValue *rp_rowbody_values(Relation rel, const Bitmapset *only, TupleTableSlot *row);
/*
 * Encode the key (attribute numbers from 1) of a row, without the other columns. Decode the key
 * from an encoded row or key into slot (virtual), with null in most other columns. The caller has
 * made sure that reading runs no code of the table's owner.
 */
bytea *rp_rowbody_key_encode(Relation rel, const Bitmapset *key, TupleTableSlot *row);
void rp_rowbody_key_decode(TupleDesc desc, Oid role, const Bitmapset *key, bytea *bytes,
						   TupleTableSlot *slot);
/*
 * Return the hash of the row's key. map can be one for reading, which needs no lock on the table;
 * slot has its row description.
 */
RpKeyHash rp_rowbody_key_hash(RpRelationMap *map, bytea *bytes, TupleTableSlot *slot);
/*
 * Return the bytes after a change of a column: the column gets new_name, or is removed if new_name
 * is empty. If its type has changed, as schema/retype.c describes (NULL: it has not), the value is
 * converted to that of att, which must be done as the table's owner.
 */
bytea *rp_rowbody_alter(bytea *bytes, const char *column, const char *new_name, const char *change,
						Form_pg_attribute att);
/*
 * Compare the keys of two rows whose keys differ; return < 0 or > 0. The order is the same on every
 * node, but it is not the order of the keys' types.
 */
int rp_rowbody_key_compare(RpOpenRelation *open, TupleTableSlot *a, TupleTableSlot *b);

#endif /* RP_ROWBODY_H */
