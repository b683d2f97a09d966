/*
 * commit_group.h
 *	  A commit group of simple transactions that is read completely before it is applied.
 */
#ifndef RP_APPLY_COMMIT_GROUP_H
#define RP_APPLY_COMMIT_GROUP_H

#include "postgres.h"

#include "apply/group/change_set.h"
#include "apply/group/commit.h"
#include "server/compat_version.h"

/* The size of the memory for a commit group. A transaction that does not fit is not simple. */
#define RP_COMMIT_GROUP_BYTES ((size_t) 1024 * 1024)

/* How backlog.c wants a commit group to be read. */
typedef struct RpGroupRequest
{
	RpApplyOrigin *first; /* the origin of the first transaction */
	/* whether the commit group may go on with another origin */
	bool (*may_take)(const RpApplyOrigin *origin);
	uint64 number;    /* greater than that of all earlier commit groups */
	uint64 committed; /* no change is postponed for a commit group up to this number */
} RpGroupRequest;

/*
 * Read the next transactions that are ready and durable into `set`, which has
 * RP_COMMIT_GROUP_BYTES, and link their changes to earlier ones of the same key. Advances
 * queued_seq of their origins. The set can remain empty. Returns false if the first transaction is
 * not simple. After an ERROR, set->slot is the origin that was being read. Call outside of a
 * transaction.
 */
bool rp_commit_group_read(const RpGroupRequest *request, RpChangeSet *set);
/* Return whether a change is simple, apart from its table. */
bool rp_change_is_simple(const RpStreamChange *change);

/* Called before a change is written. */
typedef void (*RpCommitGroupHook)(RpCommit *commit, const RpSetChange *change);

/*
 * Begin a local transaction, and write the rows of a commit group. Superseded updates are left out
 * if `skips` is true. A parallel worker writes the postponed changes last. Call
 * rp_commit_group_commit() next, or rp_commit_group_abort() after an ERROR.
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
