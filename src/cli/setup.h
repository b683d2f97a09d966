/*
 * setup.h
 *	  The steps that all commands share which make a database a node.
 */
#ifndef CLI_SETUP_H
#define CLI_SETUP_H

#include "session.h"

/* Wait until the node is active, and show the progress of its join. */
void ready_await(Session *node);
/* Let a new node of a group with a leader be able to lead. */
void candidate_prepare(Session *node);
/* Warn if the join has taken back writes of the node. */
void unsent_warn(Session *node);

#endif /* CLI_SETUP_H */
