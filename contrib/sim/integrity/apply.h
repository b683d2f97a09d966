/*
 * apply.h
 *	  The queue of commit groups, for the apply worker and parallel workers.
 */
#ifndef INTEGRITY_APPLY_H
#define INTEGRITY_APPLY_H

#include "state.h"

bool apply_enqueue(Node *node, Set origins);
void apply_step(Node *node, int position);
bool apply_allows_upkeep(const Node *node);
void apply_roll_back(Node *node, int position);

#endif /* INTEGRITY_APPLY_H */
