/*
 * tracked.h
 *	  Rows made from key sets.
 */
#ifndef EXHAUSTIVE_TRACKED_H
#define EXHAUSTIVE_TRACKED_H

#include "node_state.h"

/* What tracked_judge() has decided. */
typedef struct Verdict
{
	int winner; /* 1 + transaction; 0: the set is empty */
	bool newcomer_wins;
	bool rewrite; /* store it even if it is unchanged */
	Row row;
} Verdict;

/* Apply a transaction, except for its commit. */
void tracked_act(const History *history, Node *node, int self, int txn);
/*
 * Check a key again that has a local version. If there is no row, a delete that is not captured yet
 * may have removed it.
 */
void tracked_follow_up(const History *history, Node *node, int self, int key);
/*
 * Return the row that results from the set of a key, the existing row `here` and the newcomer (its
 * index in the set, or -1).
 */
Verdict tracked_judge(const History *history, Node *node, int self, int key, int newcomer,
					  Row here);
/*
 * Return whether the sets follow the rules, for the versions that they know and have not forgotten.
 */
bool tracked_is_right(const History *history, const Node *node, unsigned known);

#endif /* EXHAUSTIVE_TRACKED_H */
