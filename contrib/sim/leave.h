/*
 * leave.h
 *	  Leaving the group.
 */
#ifndef SIM_LEAVE_H
#define SIM_LEAVE_H

#include "node_state.h"

/* Begin to leave. A sponsor must wait until its join is complete. */
void leave_begin(Node *node);
/*
 * Return whether a leaving node has announced its leave in its stream. Until then it is an ordinary
 * member.
 */
bool leave_is_written(const Node *node);
/* Do one step of leaving. */
bool leave_step(Node *node);

#endif /* SIM_LEAVE_H */
