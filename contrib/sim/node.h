/*
 * node.h
 *	  Starts and crashes a node.
 */
#ifndef SIM_NODE_H
#define SIM_NODE_H

#include "node_state.h"

/* Initialize a node without any data. */
void node_init(Node *node, uint32_t index, uint8_t status);
/* Start after a crash, or for the first time. */
void node_start(Node *node);
/* Crash. The node loses its memory, and everything that is not on a disk. */
void node_crash(Node *node, bool power);
/* Return whether the moment for a planned crash has come. */
bool node_crash_is_due(const Node *node);

#endif /* SIM_NODE_H */
