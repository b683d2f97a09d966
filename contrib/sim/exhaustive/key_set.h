/*
 * key_set.h
 *	  Key sets, with operations of the history as versions.
 */
#ifndef EXHAUSTIVE_KEY_SET_H
#define EXHAUSTIVE_KEY_SET_H

#include "node_state.h"

/* Add an operation to the set of its key. */
void key_set_add(const History *history, Node *node, int txn, const Op *op);
/* Return the index of the version of this operation in a set, or -1. */
int key_set_index(const P2pKeySet *set, const void *op);
/* Return 1 + the transaction of a version in a set, or 0 without a version. */
int key_set_writer(const History *history, const P2pKeyVersion *version);
/* Return the transaction of a version. Stamps have the order of the history. */
int key_set_txn(const History *history, const P2pKeyVersion *version);
/* Return the operation of a version in a set. */
const Op *key_set_op(const P2pKeyVersion *version);

#endif /* EXHAUSTIVE_KEY_SET_H */
