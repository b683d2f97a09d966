/*
 * value_sender.h
 *	  Sends the values of one column to the other nodes, without writing the rows.
 */
#ifndef RP_ROWS_VALUE_SENDER_H
#define RP_ROWS_VALUE_SENDER_H

#include "postgres.h"

#include "executor/tuptable.h"
#include "utils/relcache.h"

/* The table whose inserts capture turns into VALUES items, and its columns. */
#define RP_SENT_VALUES "sent_values"
#define RP_ANUM_SENT_RELATION 1
#define RP_ANUM_SENT_COLUMN 2
#define RP_ANUM_SENT_ROWS 3

typedef struct RpValueSender RpValueSender;

/*
 * Create a sender in CurrentMemoryContext. The table has a key, and the caller's lock keeps its
 * definition until the transaction ends. The transaction must be a local one, which capture sends.
 */
RpValueSender *rp_value_sender_begin(Relation rel, AttrNumber column);
/* Send the value of a row. */
void rp_value_sender_add(RpValueSender *sender, TupleTableSlot *row);
void rp_value_sender_end(RpValueSender *sender);
/* Send the values of all rows of a table, which the caller has locked exclusively. */
void rp_values_send_all(Oid relid, AttrNumber column);

#endif /* RP_ROWS_VALUE_SENDER_H */
