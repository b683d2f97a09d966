/*
 * members.h
 *	  The members, in the table replp2p.members and in shared memory. They follow from the signed
 *	  membership log (membership.h).
 */
#ifndef RP_MEMBERS_H
#define RP_MEMBERS_H

#include "node/shmem.h"

/*
 * Read replp2p.local_node and replp2p.members into shared memory, and set RpNode.loaded_generation.
 * A new member gets its applied_seq from the progress of its replication origin. Return false if
 * the database is not a node, because the extension is dropped or local_node has no row. Call in a
 * transaction.
 */
bool rp_members_load(RpNode *node);
/*
 * Insert an admitted member into replp2p.members, and create its replication origin. A member
 * that is released already has slot -1, and gets no origin. Call after rp_catalog_open().
 */
void rp_member_insert(int slot, const P2pOrigin *origin, const char *name, const char *dsn,
					  const uint8 *public_key);
/* Return the replication origin of a member. Create it if it is missing. Call in a transaction. */
RepOriginId rp_member_origin_create(const P2pOrigin *origin);
/*
 * Raise an ERROR if this database is a clone of a node. The arguments come from the row of
 * replp2p.local_node. In a clone, they do not match this cluster and database.
 */
void rp_node_clone_refuse(int64 system_identifier, Oid database);
/*
 * Return whether replp2p.local_node has a row, which makes this database a node. Raise an ERROR if
 * the row shows that this database is a clone.
 */
bool rp_node_is_recorded(void);
/*
 * Set the node's status in replp2p.local_node. This uses the current transaction, or starts and
 * commits one if there is none. For RP_NODE_GONE, call rp_node_remove() instead.
 */
void rp_node_set_status(RpNode *node, RpNodeStatus status);
/*
 * Delete the node's rows from our tables, so that its status becomes RP_NODE_GONE. Call outside of
 * a transaction. restore() runs in the same transaction, while the rows still exist. It undoes what
 * the node has changed in the objects of users.
 */
void rp_node_remove(RpNode *node, void (*restore)(void));

/*
 * Return whether the node with this id is another member of the group, and has neither left nor
 * been evicted.
 */
bool rp_member_is_present(RpNode *node, const P2pId *id);
/*
 * Return whether the member with this id is admitted, but has not yet reported in its signed state
 * that its join is complete.
 */
bool rp_member_is_joining(RpNode *node, const P2pId *id);

/*
 * Clear a member's slot in RpNode.members, and the member's data in the other structs of shared
 * memory. The caller holds RpNode.lock exclusively.
 */
void rp_member_forget(RpNode *node, int slot);

#endif /* RP_MEMBERS_H */
