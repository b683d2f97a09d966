/*
 * commit_group.h
 *	  A commit group of simple transactions that is read completely before it is applied.
 */
#ifndef RP_APPLY_COMMIT_GROUP_H
#define RP_APPLY_COMMIT_GROUP_H

#include "postgres.h"

#include "apply/change_set.h"
#include "apply/commit.h"
#include "server/compat_version.h"

/* The size of the memory for a commit group. A transaction that does not fit is not simple. */
#define RP_COMMIT_GROUP_BYTES ((size_t) 1024 * 1024)

/*
 * Read the next transactions of an origin that are ready and durable into `set`, which has
 * RP_COMMIT_GROUP_BYTES. Advances origin->queued_seq. The set can remain empty. Returns false if
 * the first transaction is not simple. Call outside of a transaction.
 */
bool rp_commit_group_read(RpNode *node, RpApplyOrigin *origin, RpChangeSet *set);
/*
 * Find the changes of a commit group whose key an earlier change has, too. Sets their fields
 * `after`, is_superseded and `since`. `number` must be greater with each call.
 */
void rp_commit_group_link(RpChangeSet *set, uint64 number);

/* Called before a change is written. */
typedef void (*RpCommitGroupHook)(RpCommit *commit, const RpSetChange *change);

/*
 * Begin a local transaction, and write the rows of a commit group. Superseded updates are left out
 * if `skips` is true. Call rp_commit_group_commit() next, or rp_commit_group_abort() after an
 * ERROR.
 */
void rp_commit_group_write(RpCommit *commit, RpChangeSet *set, bool skips, RpCommitGroupHook hook);
/* Store the marks of a commit group that is written, and commit it. All earlier commit groups must
 * have committed. */
void rp_commit_group_commit(RpCommit *commit, const RpChangeSet *set);
/* End an attempt to apply a commit group with an ERROR, which is only logged for debugging. */
pg_noreturn void rp_commit_group_give_up(const char *why);
/* In PG_CATCH: discard the error of such an attempt, abort its transaction, and switch to `memory`.
 */
void rp_commit_group_abort(MemoryContext memory);

#endif /* RP_APPLY_COMMIT_GROUP_H */
