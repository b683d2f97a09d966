/*
 * remove.h
 *	  The checks that come before a node is taken out of its group.
 */
#ifndef CLI_REMOVE_H
#define CLI_REMOVE_H

#include "session.h"

/* Exit if the node leads. */
void follower_require(Session *node, const char *name);
/* Show the text that a query returns, until it returns none. */
void end_await(Session *session, const char *sql, Args args);
/* Return whether the group finds a member unreachable. Waits as long as that can take. */
bool silence_await(Session *node, const char *id);

#endif /* CLI_REMOVE_H */
