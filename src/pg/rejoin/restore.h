/*
 * restore.h
 *	  Lets a group begin again with the tables of one restored node.
 */
#ifndef RP_REJOIN_RESTORE_H
#define RP_REJOIN_RESTORE_H

#include "postgres.h"

#include "node/shmem.h"

/* Save what the new group needs, in the transaction in which the node leaves. */
void rp_restore_prepare(void);

/* Create the group again, after the former node is removed. Call in a transaction. */
void rp_restore_create(const char *name, const char *dsn);
/*
 * Store in replp2p.leader_mode whether the group has a leader. The health worker calls this often,
 * so it starts a transaction only after a change. If the table was missing, it looks for the table
 * again only if `may_be_updated` is set.
 */
void rp_restore_follow_leader(RpNode *node, bool may_be_updated);

#endif /* RP_REJOIN_RESTORE_H */
