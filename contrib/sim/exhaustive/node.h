/*
 * node.h
 *	  Every schedule of one node.
 */
#ifndef EXHAUSTIVE_NODE_H
#define EXHAUSTIVE_NODE_H

#include <stddef.h>

#include "history.h"

typedef struct Counts
{
	unsigned long made;      /* histories */
	unsigned long histories; /* those that were tried */
	unsigned long states;    /* of nodes */
	unsigned long ends;      /* states in which everything is applied */
} Counts;

extern Counts counts;

/*
 * Try every schedule of node `self`. Return false if a result differs from the rules. Then *where
 * has the steps that lead to it.
 */
bool node_try_all(const History *history, int self, char *where, size_t size);

#endif /* EXHAUSTIVE_NODE_H */
