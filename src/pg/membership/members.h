/*
 * members.h
 *	  The members, in the table replp2p.members and in shared memory. They follow from the signed
 *	  membership log (membership.h).
 */
#ifndef RP_MEMBERS_H
#define RP_MEMBERS_H

#include "node/shmem.h"

/*
 * Read replp2p.local_node and replp2p.members into shared memory, and set loaded_generation. A new
 * slot gets applied_seq from the progress of its replication origin. Call in a transaction. Returns
 * false if the database has no node: the extension is dropped, or local_node has no row.
 */
bool rp_members_load(RpNode *node);
/* Insert an admitted member and create its replication origin. Needs an open catalog. */
void rp_member_insert(int slot, const P2pOrigin *origin, const char *name, const char *dsn,
					  const uint8 *public_key);
/*
 * ERROR if these values of local_node do not match this cluster and database, which is then a
 * clone.
 */
void rp_node_clone_refuse(int64 system_identifier, Oid database);
/* Return whether local_node has a row. ERROR if the row shows that this database is a clone. */
bool rp_node_is_recorded(void);
/*
 * Set the node's status, in the current transaction or in one of its own. RP_NODE_GONE deletes the
 * node's rows, and requires that there is no current transaction.
 */
void rp_node_set_status(RpNode *node, RpNodeStatus status);

/* Return whether a node was admitted, and has not left or been evicted. */
bool rp_member_is_present(RpNode *node, const P2pId *id);
/* Return whether a member was admitted, but has not published yet that it has joined. */
bool rp_member_is_joining(RpNode *node, const P2pId *id);

/* Free a slot in all subjects. The caller holds RpNode.lock exclusively. */
void rp_member_forget(RpNode *node, int slot);

#endif /* RP_MEMBERS_H */
