/*
 * displaced.h
 *	  Displaced rows that are superseded, or return.
 */
#ifndef EXHAUSTIVE_DISPLACED_H
#define EXHAUSTIVE_DISPLACED_H

#include "claims.h"

/* Forget the displaced rows that local writes have superseded. */
void notes_apply(Work *w);
/* Return whether displaced rows must be judged again, or versions wait for that. */
bool displaced_is_to_walk(const Node *node, unsigned own);
/* Judge displaced rows again. partly: only until one returns. */
void displaced_walk(const History *history, Node *node, int self, bool partly);
/*
 * Return the stable transactions that can be forgotten, like rp_droppable_seq, but none while a
 * handler change is new.
 */
unsigned displaced_may_forget(const History *history, const Node *node, unsigned own,
							  unsigned stable);
/*
 * Return the node's own forgotten transactions that a restart can find again. rp_item_filter()
 * leaves out the others.
 */
unsigned displaced_still_logged(const History *history, const Node *node, unsigned own);
/* After a crash, build everything again from the logs that is not in tables. */
void displaced_restart(const History *history, Node *node, unsigned logged, unsigned own);
/* Return whether nothing is left to be judged. */
bool displaced_is_quiet(const Node *node);

#endif /* EXHAUSTIVE_DISPLACED_H */
