/*
 * check.h
 *	  The invariants.
 */
#ifndef INTEGRITY_CHECK_H
#define INTEGRITY_CHECK_H

#include "state.h"

void check_commit(const Node *node, Set keys);
void check_rest(const Node *node);
void check_convergence(void);

#endif /* INTEGRITY_CHECK_H */
