/*
 * both.h
 *	  Rows that are made from key sets and can also be displaced.
 */
#ifndef EXHAUSTIVE_BOTH_H
#define EXHAUSTIVE_BOTH_H

#include "node_state.h"

/* Apply a transaction, except for its commit. */
void both_act(const History *history, Node *node, int self, int txn);
/*
 * Compute a client's own row again if several versions are siblings, like
 * conflict/tracked_follow.c.
 */
void both_follow_up(const History *history, Node *node, int self, int key);
/* Return whether a client here, which sees the rows in the table, can do this. */
bool both_may_write(const History *history, const Node *node, int txn);
/* Commit a transaction of a client. */
void both_write(const History *history, Node *node, int txn);
/* Return whether the rows in the table and the displaced ones follow the rules. */
bool both_is_right(const History *history, const Node *node);

#endif /* EXHAUSTIVE_BOTH_H */
