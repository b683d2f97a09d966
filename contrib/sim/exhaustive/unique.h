/*
 * unique.h
 *	  Rows that second unique keys can displace.
 */
#ifndef EXHAUSTIVE_UNIQUE_H
#define EXHAUSTIVE_UNIQUE_H

#include "node_state.h"

/* Apply a transaction, except for its commit. */
void unique_act(const History *history, Node *node, int txn);
/* Return whether a client here, which sees the rows in the table, can do this. */
bool unique_may_write(const History *history, const Node *node, int txn);
/* Commit a transaction of a client. */
void unique_write(const History *history, Node *node, int txn);
/* Judge all displaced rows again. They can return if a client has freed their values. */
void unique_follow_up(const History *history, Node *node);
/*
 * Before versions are forgotten as stable, pin those that determine the order of conflicting rows.
 */
void unique_forget(const History *history, Node *node, unsigned forgotten);
/* Return whether the rows in the table and the displaced ones follow the rules. */
bool unique_is_right(const History *history, const Node *node);

#endif /* EXHAUSTIVE_UNIQUE_H */
