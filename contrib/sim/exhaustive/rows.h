/*
 * rows.h
 *	  Rows of a table that is not tracked.
 */
#ifndef EXHAUSTIVE_ROWS_H
#define EXHAUSTIVE_ROWS_H

#include "node_state.h"

/* Apply a transaction, except for its commit. */
void rows_act(const History *history, Node *node, int self, int txn);

#endif /* EXHAUSTIVE_ROWS_H */
