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

typedef struct RpRowFormat RpRowFormat;

/* Return the numbers of the columns that a joining node copies: all except generated ones. */
List *rp_format_columns(Relation rel);
/*
 * Begin an answer with rows of the type desc, of which only these columns are sent. The format is
 * binary if the binary values of all these columns mean the same on every server, otherwise text.
 */
RpRowFormat *rp_format_begin(RpCopyAnswer *answer, TupleDesc desc, const List *columns);
void rp_format_row(RpRowFormat *format, TupleTableSlot *slot);
/* Add a row in which every column is NULL. */
void rp_format_null_row(RpRowFormat *format);
void rp_format_end(RpRowFormat *format);

#endif /* RP_TRANSFER_FORMAT_H */
