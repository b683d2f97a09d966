/*
 * counter.h
 *	  The table with a counter, and the key sets that the apply worker keeps for it.
 */
#ifndef PARALLEL_COUNTER_H
#define PARALLEL_COUNTER_H

#include "state.h"

void versions_undo(const CommitGroup *group);
bool versions_are_seen(KeySets sets, const Txn *txn, int key);
Row counter_merge(KeySets sets, Item *item, const Row *old, Row row);

#endif /* PARALLEL_COUNTER_H */
