/*
 * stability.h
 *	  Computes what is stable, and forgets it.
 */
#ifndef SIM_STABILITY_H
#define SIM_STABILITY_H

#include "node_state.h"

/* Compute the stable vector and publish it. */
void stability_step(Node *node);
/* Trim the logs and the version index. */
void stability_trim(Node *node);

#endif /* SIM_STABILITY_H */
