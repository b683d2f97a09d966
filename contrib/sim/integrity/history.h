/*
 * history.h
 *	  The transactions of all nodes, and the winning version of a key.
 */
#ifndef INTEGRITY_HISTORY_H
#define INTEGRITY_HISTORY_H

#include "state.h"

typedef struct Winner
{
	Row row;
	const Txn *writer;
	bool has_seen_all; /* there is no conflict: the last change has seen all others */
} Winner;

void history_clear(void);
const Txn *history_append(Node *node, const Txn *draft);
const Txn *history_find(int origin, int seq);
const Txn *history_at(int number);
Winner history_winner(int key, Vector past, const Txn *txn, int step);
Vector history_stable(const Node *node);
bool version_is_greater(const Txn *a, int key_a, const Txn *b, int key_b);
bool vector_covers(Vector a, Vector b);
void vector_raise(Vector *vector, Vector other);
void vector_add(Vector *vector, const Txn *txn);

#endif /* INTEGRITY_HISTORY_H */
