/*
 * link_errors.h
 *	  Errors of the links to other members.
 */
#ifndef RP_GOSSIP_LINK_ERRORS_H
#define RP_GOSSIP_LINK_ERRORS_H

#include "postgres.h"

#include "node/shmem.h"

/* Note an error of the link to a member for the views; also log it if it is new. */
void rp_peer_error(RpNode *node, int slot, const char *text);
/*
 * Record an error that the peer itself has caused, and that an honest member with undamaged logs
 * never causes. health() reports the peer for an hour. text completes the sentence "this node ...".
 */
void rp_peer_fault(RpNode *node, int slot, const char *text);

#endif /* RP_GOSSIP_LINK_ERRORS_H */
