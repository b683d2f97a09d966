/*
 * compression.h
 *	  Compresses the values of another node so that they fit wherever they did on their origin.
 *
 * These functions change a row that is stored as values, and not yet as a tuple. The compressed
 * values are in CurrentMemoryContext.
 */
#ifndef RP_COMPRESSION_H
#define RP_COMPRESSION_H

#include "postgres.h"

#include "executor/tuptable.h"

/* Let these n columns fit into one entry of a B-tree. Column 0 stands for an expression. */
void rp_indexed_values_compress(TupleTableSlot *row, const AttrNumber *columns, int n);

/* Return whether a column has STORAGE PLAIN, although its type can be compressed. */
bool rp_has_plain_values(TupleDesc desc);
/* Let a row with such columns fit into a page. */
void rp_plain_values_compress(TupleTableSlot *row);

#endif /* RP_COMPRESSION_H */
