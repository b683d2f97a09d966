/*
 * rows.h
 *	  What transactions do to the rows of a node.
 */
#ifndef REPAIR_ROWS_H
#define REPAIR_ROWS_H

#include "state.h"

extern Setting *setting;

/* Return whether a set has a member. */
bool in(unsigned set, int member);
/* Return the transactions that have changed a key. */
uint8_t changes_of(const State *state, int key);
/* Return the transactions of a node. */
uint8_t transactions_of(int node);
/* Return the row that a client stores. */
Row row_written(int t, Row row);
/* Return the row that a node stores when it applies a transaction, by the code of the core. */
Row row_applied(State *state, int node, int t, Row row);
/* Return the value that follows from all transactions, by definition. */
int value_expected(const State *state, int key);

#endif /* REPAIR_ROWS_H */
