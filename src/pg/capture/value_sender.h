/*
 * value_sender.h
 *	  Sends the values of one column to the other nodes, without writing the rows.
 */
#ifndef RP_CAPTURE_VALUE_SENDER_H
#define RP_CAPTURE_VALUE_SENDER_H

#include "postgres.h"

#include "executor/tuptable.h"
#include "utils/relcache.h"

/*
 * The name and the column numbers of replp2p.sent_values. Capture turns inserts into this table
 * into VALUES items, which set one column of existing rows on other nodes.
 */
#define RP_SENT_VALUES "sent_values"
#define RP_ANUM_SENT_RELATION 1
#define RP_ANUM_SENT_COLUMN 2
#define RP_ANUM_SENT_ROWS 3
#define RP_ANUM_SENT_CHUNK 4

/* In place of a column: the rows replace all that other nodes have. The table needs no key. */
#define RP_WHOLE_ROWS 0

/* Raises an ERROR if other nodes could not get a whole row. hooks.c sets it to that of guard/. */
extern void (*rp_sent_row_check)(Relation rel, TupleTableSlot *row);

/* Collects the values of one column, to send them to the other nodes without updating the rows. */
typedef struct RpValueSender RpValueSender;

/*
 * Begin to send values of one column of rel to the other nodes, and return the sender, in
 * CurrentMemoryContext. The table must have a key. The caller's lock must keep its definition
 * unchanged until the transaction ends. The transaction must be a local one that capture
 * replicates.
 */
RpValueSender *rp_value_sender_begin(Relation rel, AttrNumber column);
/*
 * Send the key of row and its value in the sender's column. Values are buffered until there are
 * enough, or until rp_value_sender_end().
 */
void rp_value_sender_add(RpValueSender *sender, TupleTableSlot *row);
/* Send the values that are still buffered, and free the sender's buffer. */
void rp_value_sender_end(RpValueSender *sender);
/*
 * Send the values that one column has in all rows of a table to the other nodes. The caller must
 * have locked the table exclusively.
 */
void rp_values_send_all(Oid relid, AttrNumber column);

#endif /* RP_CAPTURE_VALUE_SENDER_H */
