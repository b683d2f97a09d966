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
 * Run a schema change of another node. row is the row of replp2p.schema_log that txn has just
 * inserted. The transaction must have no relation open.
 *
 * After an ERROR, apply retries the transaction. The next attempt may succeed by handling the
 * command differently, for example by relaxing a constraint.
 */
void rp_schema_receive(RpApplyTransaction *txn, TupleTableSlot *row);

#endif /* RP_SCHEMA_RECEIVE_H */
