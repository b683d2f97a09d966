/*
 * linkage.h
 *	  Which members have links to each other.
 *
 * All members do, except for spokes. A spoke has links only to its hubs, and opens all connections
 * for them. Its dsn names the hubs (core/p2p_hubs.h), so each member knows them, and a change
 * travels like a new address. A hub is any member that is no spoke itself.
 */
#ifndef RP_LINK_LINKAGE_H
#define RP_LINK_LINKAGE_H

#include "postgres.h"

#include "node/shmem.h"

/* Set is_spoke, hubs and linkage of all members. The caller holds RpNode.lock exclusively. */
void rp_linkage_update(RpNode *node);
/* Return whether the members in two slots are to have links. The caller holds RpNode.lock. */
bool rp_members_are_linked(const RpNode *node, int a, int b);

/* Return whether this node is a spoke. The caller must not hold RpNode.lock. */
bool rp_node_is_spoke(RpNode *node);

/* The next two are for a database whose members may not be in shared memory. */

/* Return whether a dsn is that of a spoke. */
bool rp_dsn_is_spoke(const char *dsn);
/* Return whether the node with own_dsn connects to the address of a member. */
bool rp_linkage_is_direct(const char *own_dsn, const char *name, const char *dsn);

#endif /* RP_LINK_LINKAGE_H */
