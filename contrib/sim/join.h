/*
 * join.h
 *	  The join worker: becoming a member by copying another one.
 */
#ifndef SIM_JOIN_H
#define SIM_JOIN_H

#include "node_state.h"

/* Start a new node that wants to join with this sponsor. */
void join_begin(uint32_t sponsor);
/* Do one step of the join worker. */
bool join_step(Node *node);

#endif /* SIM_JOIN_H */
