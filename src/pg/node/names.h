/*
 * names.h
 *	  Names of nodes, node statuses, roles, replication slots and replication origins.
 */
#ifndef RP_NODE_NAMES_H
#define RP_NODE_NAMES_H

#include "node/shmem.h"

/*
 * Return whether `name` is valid for a node. A name has 1 to 63 bytes, and is valid in the
 * database's encoding. It has no comma, no control character, and no space at either end. It must
 * not look like a node id, since functions accept an id in place of a name.
 */
bool rp_name_is_fit(const char *name);
/* Return the name of a status, as in replp2p.local_node. */
const char *rp_node_status_name(RpNodeStatus status);
/*
 * Return the node status called `name` in replp2p.local_node. Raise an ERROR if the name is
 * unknown.
 */
RpNodeStatus rp_node_status_of_name(const char *name);

#define RP_ROLE_NAME_SIZE 16
/* Return the name of a node role ("peer", "read_only" or "relay"), in static memory. */
const char *rp_role_name(RpRole role);
/* Set *role to the node role called `name`. Return false if this release does not know the name. */
bool rp_role_of_name(const char *name, RpRole *role);

/* Buffer size and common prefix of the names of our replication origins. */
#define RP_ORIGIN_NAME_SIZE 80
#define RP_ORIGIN_PREFIX "replp2p_"

/*
 * Write the name of a member's replication origin to `name`, a buffer of `size` bytes. The name is
 * "replp2p_<database oid>_<node id>_<epoch>".
 */
void rp_origin_name(Oid dboid, const P2pOrigin *origin, char *name, size_t size);
/* The name of the output plugin of a node's replication slot. */
#define RP_PLUGIN_NAME "replp2p"

/*
 * Write the name of a node's replication slot to `name`, a buffer of `size` bytes. The name is
 * "replp2p_<database oid>".
 */
void rp_slot_name(Oid dboid, char *name, size_t size);

/* The application_name of the pg_dump session that reads the schema for a joining node. */
#define RP_DUMP_APPLICATION "replp2p join schema"

/* Both ends give up a connection on which no packet is answered for so long: 15 s + 6 * 5 s. */
#define RP_VANISHED_MS 45000
#define RP_KEEPALIVE_IDLE_S "15"
#define RP_KEEPALIVE_INTERVAL_S "5"
#define RP_KEEPALIVE_COUNT "6"

/*
 * The sessions of peers and of our pg_dump override what is stored for their database or role.
 * Every version of the server must know these options, so hooks.c turns transaction_timeout off for
 * a session that has them.
 */
#define RP_SESSION_OPTIONS \
	"-c search_path=pg_catalog,pg_temp -c role=none -c statement_timeout=0 -c lock_timeout=0" \
	" -c idle_in_transaction_session_timeout=0 -c idle_session_timeout=0" \
	" -c default_transaction_read_only=off -c default_transaction_isolation=read\\ committed" \
	" -c standard_conforming_strings=on -c quote_all_identifiers=off -c exit_on_error=off" \
	" -c tcp_keepalives_idle=" RP_KEEPALIVE_IDLE_S \
	" -c tcp_keepalives_interval=" RP_KEEPALIVE_INTERVAL_S \
	" -c tcp_keepalives_count=" RP_KEEPALIVE_COUNT

#endif /* RP_NODE_NAMES_H */
