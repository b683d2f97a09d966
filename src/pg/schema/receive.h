/*
 * receive.h
 *	  Applies the schema changes of other nodes.
 */
#ifndef RP_SCHEMA_RECEIVE_H
#define RP_SCHEMA_RECEIVE_H

#include "postgres.h"

#include "executor/tuptable.h"

#include "rows/transaction.h"

/*
 * Run the command in the row of replp2p.schema_log that this transaction has inserted. The
 * transaction must have no relation open.
 *
 * After an ERROR the transaction is retried. The next attempt may deal with the command in another
 * way, and then succeed.
 */
void rp_schema_receive(RpApplyTransaction *txn, TupleTableSlot *row);

#endif /* RP_SCHEMA_RECEIVE_H */
