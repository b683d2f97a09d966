/*
 * apply_change.h
 *	  Applies one operation of a transaction.
 */
#ifndef SIM_APPLY_CHANGE_H
#define SIM_APPLY_CHANGE_H

#include "node_state.h"

/* Do one step of the current operation. Return false if it must wait. */
bool subop_step(Node *node);

#endif /* SIM_APPLY_CHANGE_H */
