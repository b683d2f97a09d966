/*
 * format.h
 *	  Writes rows into an answer to a peer, in the text or binary format of the COPY command.
 */
#ifndef RP_TRANSFER_FORMAT_H
#define RP_TRANSFER_FORMAT_H

#include "postgres.h"

#include "executor/tuptable.h"
#include "nodes/pg_list.h"
#include "utils/relcache.h"

#include "link/answer.h"

/* The state for writing rows into an answer, from rp_format_begin() to rp_format_end(). */
typedef struct RpRowFormat RpRowFormat;

/* Return the numbers of the columns that a joining node copies: all except generated ones. */
List *rp_format_columns(Relation rel);
/*
 * Prepare to write rows with the descriptor `desc` into `answer`, and write the header. Only the
 * attribute numbers in `columns` are sent. The format is binary if the binary values of all these
 * columns mean the same on every server. Otherwise it is text.
 */
RpRowFormat *rp_format_begin(RpCopyAnswer *answer, TupleDesc desc, const List *columns);
/* Write the row in `slot` into the answer. */
void rp_format_row(RpRowFormat *format, TupleTableSlot *slot);
/* Write a row into the answer in which every column is NULL. */
void rp_format_null_row(RpRowFormat *format);
/* Finish the rows of the answer. In the binary format, this writes the trailer. */
void rp_format_end(RpRowFormat *format);

#endif /* RP_TRANSFER_FORMAT_H */
