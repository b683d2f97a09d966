/*
 * maintenance.h
 *	  Whether an operator has taken this node out of service.
 */
#ifndef RP_NODE_STATUS_MAINTENANCE_H
#define RP_NODE_STATUS_MAINTENANCE_H

#include "postgres.h"

#include "node/shmem.h"

/* Return whether the node is in maintenance. Only the first call after a start reads a file. */
bool rp_is_in_maintenance(RpNode *node);

/* Begin or end the maintenance, durably and at once. A rollback does not undo this. */
void rp_maintenance_set(RpNode *node, bool enabled);

#endif /* RP_NODE_STATUS_MAINTENANCE_H */
