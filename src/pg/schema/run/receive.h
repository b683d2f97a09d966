/*
 * receive.h
 *	  Applies the schema changes of other nodes.
 */
#ifndef RP_SCHEMA_RUN_RECEIVE_H
#define RP_SCHEMA_RUN_RECEIVE_H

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

/*
 * Call this when apply has rolled back a transaction, before the next one. If a temporary object or
 * rows of an unlogged table have made a schema change fail, replace error->hint by one that names
 * the cause, and return true. Also terminates the sessions of such objects that stay idle.
 */
bool rp_schema_failure_handle(ErrorData *error);

#endif /* RP_SCHEMA_RUN_RECEIVE_H */
