/*
 * group.h
 *	  A commit group: transactions of any origins, each after its past.
 */
#ifndef PARALLEL_GROUP_H
#define PARALLEL_GROUP_H

#include "state.h"

void group_read(CommitGroup *group, const Txn *const *txns, int ntxns);
const Txn *group_last(const CommitGroup *group);
void group_advance(const CommitGroup *group, int *vector);
void group_raise_floor(const CommitGroup *group);
void group_enter_tombstones(const CommitGroup *group, Tombstones index);

#endif /* PARALLEL_GROUP_H */
