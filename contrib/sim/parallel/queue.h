/*
 * queue.h
 *	  The apply worker reads commit groups into its queue, and hands them to parallel workers.
 */
#ifndef PARALLEL_QUEUE_H
#define PARALLEL_QUEUE_H

#include "state.h"

void queue_extend(int origin);
void queue_dispatch(int worker);
void queue_pop(void);
void group_read(CommitGroup *group, const Txn *first, const Txn *last);

#endif /* PARALLEL_QUEUE_H */
