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
 * files are removed. If it commits, the node's entry in shared memory is claimed and the launcher
 * is woken. Call this before the first file is written.
 */
void rp_at_commit_start_node(void);
/*
 * Make the node's workers reload after this transaction has committed. node may be NULL if its
 * entry is not claimed yet.
 */
void rp_members_changed(RpNode *node);
/*
 * The same, and let the commit return when apply does not use the former state any more. If apply
 * works on one transaction for long, a WARNING says so instead.
 */
void rp_members_changed_for_apply(RpNode *node);
/* Does apply still work on a transaction that it has begun before the last of these calls? */
bool rp_apply_is_behind(RpNode *node);
/*
 * Let the commit of the current transaction wait for no other node, also if nothing of the node
 * changes.
 */
void rp_commit_waits_for_nobody(void);

#endif /* RP_AT_COMMIT_H */
