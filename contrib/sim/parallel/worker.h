/*
 * worker.h
 *	  A parallel worker, which applies a commit group ahead of time if all its changes are
 *	  simple.
 */
#ifndef PARALLEL_WORKER_H
#define PARALLEL_WORKER_H

#include "state.h"

void worker_step(Session *s);
const Txn *item_judge(const Item *item);
bool item_is_simple(const Item *item, const Row *row);
Row item_row(const Item *item, const Row *old);

#endif /* PARALLEL_WORKER_H */
