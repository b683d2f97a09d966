/*
 * client.h
 *	  The clients of a node, and commits about members.
 */
#ifndef SIM_CLIENT_H
#define SIM_CLIENT_H

#include "world.h"

/* Queue a transaction, which starts when a session is free. */
void client_begin(Node *node, const Event *event);
/* Do one step of one client. Return whether anything happened. */
bool client_step(Node *node);
/* Commit a transaction about members at once. Return its LSN. */
uint32_t local_commit(Node *node, const Op *ops, uint32_t nops);

#endif /* SIM_CLIENT_H */
