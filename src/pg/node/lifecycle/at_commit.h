/*
 * at_commit.h
 *	  Actions at the end of a transaction that has created or changed the node.
 */
#ifndef RP_AT_COMMIT_H
#define RP_AT_COMMIT_H

#include "postgres.h"

#include "node/shmem.h"

/*
 * Note that the current transaction creates the node of this database. If it aborts, the node's
 * files are removed. If it commits, the node's entry in shared memory is reserved and the launcher
 * is woken. Call this before the first file is written.
 */
void rp_at_commit_start_node(void);
/*
 * Make the node's workers reload our catalog tables after the current transaction has committed.
 * node may be NULL if the node has no entry in shared memory yet.
 */
void rp_members_changed(RpNode *node);
/*
 * Make the node's workers reload our catalog tables after the current transaction has committed,
 * and make the commit wait until apply has done so. If apply stays in one transaction for too long,
 * the commit returns with a WARNING.
 */
void rp_members_changed_for_apply(RpNode *node);
/*
 * Make the current transaction commit without waiting for other nodes, whatever synchronous_commit
 * says. rp_members_changed() and rp_at_commit_start_node() already imply this.
 */
void rp_commit_wait_disable(void);

#endif /* RP_AT_COMMIT_H */
