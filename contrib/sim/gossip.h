/*
 * gossip.h
 *	  The gossip worker: states of members, group time, and everything that is pulled.
 */
#ifndef SIM_GOSSIP_H
#define SIM_GOSSIP_H

#include "world.h"

/* End the worker. It loses everything that it has received. */
void gossip_stop(Node *node);
/* Do one step: a random part of the worker's loop. */
bool gossip_step(Node *node);
/* Receive states, or an answer. */
void gossip_receive(Node *node, const Message *m);

#endif /* SIM_GOSSIP_H */
