/*
 * capture.h
 *	  The capture worker: from the WAL to the node's own change log.
 */
#ifndef SIM_CAPTURE_H
#define SIM_CAPTURE_H

#include "node_state.h"

/* End the worker. It loses its memory. */
void capture_stop(Node *node);
/* Do one step. */
bool capture_step(Node *node);

#endif /* SIM_CAPTURE_H */
