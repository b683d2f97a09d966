/*
 * log_open.h
 *	  Opens the change logs, and cuts them as a crash does.
 */
#ifndef SIM_LOG_OPEN_H
#define SIM_LOG_OPEN_H

#include "node_state.h"

/*
 * Set the node's own log and its position to what a start would find. As a step of capture, this
 * makes both durable.
 */
void log_recover_own(Node *node, bool survives);
/* Apply a crash to all logs. */
void log_recover(Node *node, bool power);
/*
 * The gossip worker ended while the server runs. The next one finds what it has written, unless a
 * sync failed.
 */
void log_reopen(Node *node, bool failed);
/*
 * Open the logs of members that are not open yet, make their content durable, restore batches that
 * were noted in the WAL, and publish the ends of the logs.
 */
void log_open_all(Node *node);

#endif /* SIM_LOG_OPEN_H */
