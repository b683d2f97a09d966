/*
 * link_errors.h
 *	  Errors of the links to other members.
 */
#ifndef RP_GOSSIP_LINK_ERRORS_H
#define RP_GOSSIP_LINK_ERRORS_H

#include "postgres.h"

#include "node/shmem.h"

/*
 * Record an error of the link to the member in `slot`, for the views. Also write it to the server
 * log if it differs from the last one.
 */
void rp_peer_error_record(RpNode *node, int slot, const char *text);
/*
 * Record a protocol violation by the member in `slot`. This is for errors that an honest member
 * with undamaged logs never causes. health() reports the member for an hour. `text` completes the
 * sentence "this node ...".
 */
void rp_peer_fault_record(RpNode *node, int slot, const char *text);

#endif /* RP_GOSSIP_LINK_ERRORS_H */
