/*
 * history.h
 *	  Transactions, their versions, and the other nodes, which write and exchange them.
 */
#ifndef PARALLEL_HISTORY_H
#define PARALLEL_HISTORY_H

#include "state.h"

void origin_write(int origin);
void origin_learn(int origin, int from);
Change change_invent(int key, const Row *old);
const Txn *txn_append(const Txn *draft);
bool txn_is_ready(const Txn *txn, const int *vector);
bool txn_is_greater(const Txn *a, const Txn *b);
const Txn *txn_greater(const Txn *a, const Txn *b);
bool txn_has_seen(const Txn *txn, const Txn *other);
void floor_raise(int origin, const Txn *txn);
void tombstones_enter(Tombstones index, const Txn *first, const Txn *last);
void versions_add(KeySets sets, const Txn *txn, int key);
void versions_enter(KeySets sets, const Txn *first, const Txn *last);
void tombstones_complete(void);
bool item_resolve(Item *item, const Row *row, const Txn *tombstone);

#endif /* PARALLEL_HISTORY_H */
