/*
 * names.h
 *	  Names of nodes, node statuses, roles, replication slots and replication origins.
 */
#ifndef RP_NODE_NAMES_H
#define RP_NODE_NAMES_H

#include "node/shmem.h"

/*
 * Return whether a name is valid for a node: 1 to 63 bytes, valid in the database's encoding, no
 * comma or control character, no blank at either end. A name must not look like a node id, since
 * functions accept an id in place of a name.
 */
bool rp_name_is_fit(const char *name);
/* Return the name of a status, as in replp2p.local_node. */
const char *rp_node_status_name(RpNodeStatus status);
/* Return the status of this name; ERROR if there is none. */
RpNodeStatus rp_node_status_of_name(const char *name);

#define RP_ROLE_NAME_SIZE 16
/* Return the name of a role, in static memory. */
const char *rp_role_name(RpRole role);
/* Find the role of this name. Return false if this release does not know it. */
bool rp_role_of_name(const char *name, RpRole *role);

/*
 * Write the name of the replication origin of a member: "replp2p_<database oid>_<node id>_<epoch>".
 */
#define RP_ORIGIN_NAME_SIZE 80
#define RP_ORIGIN_PREFIX "replp2p_"
void rp_origin_name(Oid dboid, const P2pOrigin *origin, char *name, size_t size);
/* The output plugin of the replication slot, and the name of the slot: "replp2p_<database oid>". */
#define RP_PLUGIN_NAME "replp2p"
void rp_slot_name(Oid dboid, char *name, size_t size);

/* The application_name of the session of pg_dump for a joining node. */
#define RP_DUMP_APPLICATION "replp2p join schema"

#endif /* RP_NODE_NAMES_H */
