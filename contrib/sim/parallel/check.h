/*
 * check.h
 *	  Compares the node with one process that applies each commit group at the moment of its commit.
 */
#ifndef PARALLEL_CHECK_H
#define PARALLEL_CHECK_H

#include "state.h"

void check_group(const Session *s);
void check_local(const Txn *txn);
void check_end(void);

#endif /* PARALLEL_CHECK_H */
