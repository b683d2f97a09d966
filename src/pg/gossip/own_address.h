/*
 * own_address.h
 *	  Finds out after a start whether this node's dsn leads to another server.
 */
#ifndef RP_OWN_ADDRESS_H
#define RP_OWN_ADDRESS_H

#include "node/shmem.h"

/*
 * Start a background worker that checks whether this node's dsn leads to another server. If it
 * does, this server is probably a clone, and the worker sets RP_FAULT_CLONE.
 */
void rp_own_address_check(RpNode *node);

#endif /* RP_OWN_ADDRESS_H */
