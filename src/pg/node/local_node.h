/*
 * local_node.h
 *	  Questions about replp2p.local_node, the table whose one row makes a database a node.
 *
 * Shared memory learns of a change only after its commit. These functions also see the changes of
 * the current transaction, and work on a standby. The other columns of the table are read by the
 * subjects that use them. The functions that read the row wait for a transaction that creates it.
 */
#ifndef RP_NODE_LOCAL_NODE_H
#define RP_NODE_LOCAL_NODE_H

#include "postgres.h"

#include "node/shmem.h"

/* Return whether the extension is installed in this database. Runs no query. */
bool rp_extension_exists(void);
/* Return whether replp2p.local_node has a row, which makes this database a node. Runs no query. */
bool rp_local_node_exists(void);
/* The same, but also true while rejoin() has removed that row. */
bool rp_local_node_exists_or_rejoins(void);
/*
 * Return the node's status as stored in replp2p.local_node, or RP_NODE_NONE if the table has no
 * row.
 */
RpNodeStatus rp_local_node_status(void);

/* Return whether this database has left a group that goes on, and is no node since. */
bool rp_local_node_is_removed(void);

/* Return whether the row of replp2p.local_node has come here by pg_upgrade. */
bool rp_local_node_is_upgraded(void);
/* Return whether prepare_upgrade() was called, and the database has not begun to join again. */
bool rp_upgrade_is_prepared(void);

/* The hint for a database of which one of these two is true. */
#define RP_UPGRADE_HINT \
	"Run \"replp2p upgrade finish\" to make it a member again, or \"replp2p uninstall\" to use " \
	"it alone."

#endif /* RP_NODE_LOCAL_NODE_H */
