/*
 * apply.h
 *	  The apply worker.
 */
#ifndef SIM_APPLY_H
#define SIM_APPLY_H

#include "node_state.h"

/* End the worker. */
void apply_stop(Node *node);
/* Do one step. */
bool apply_step(Node *node);

#endif /* SIM_APPLY_H */
