/*
 * key_lock.h
 *	  Locks a key in a shell, and makes sure that the shell has the newest row of that key.
 */
#ifndef RP_PLACEMENT_KEY_LOCK_H
#define RP_PLACEMENT_KEY_LOCK_H

#include "postgres.h"

#include "executor/tuptable.h"
#include "nodes/lockoptions.h"
#include "utils/relcache.h"
#include "utils/snapshot.h"

/* The result of rp_key_lock_row(): what has happened to a row since the scan returned it. */
typedef enum RpKeyLockResult
{
	RP_KEY_LOCK_SAME,    /* the row is unchanged */
	RP_KEY_LOCK_CHANGED, /* the row was updated */
	RP_KEY_LOCK_GONE,    /* the row was deleted */
	RP_KEY_LOCK_BUSY /* another transaction has locked the row, and the wait policy is to skip it */
} RpKeyLockResult;

/*
 * Lock the key of a fetched row for command cid, and put the newest version of the row into the
 * shell. ctid is the made-up ctid that the scan gave the row (fetched.h). Unless the row is gone or
 * skipped, *base is set to its real ctid in the shell.
 */
RpKeyLockResult rp_key_lock_row(Relation rel, ItemPointer ctid, Snapshot snapshot, CommandId cid,
								LockWaitPolicy policy, ItemPointer base);
/*
 * Prepare the uniqueness check for a row that is about to be stored in a shell under a possibly new
 * key. If a holder has a row with this key, put the holder's row into the shell, so that the server
 * finds the duplicate. Returns false if the check is deferred. The caller must then store the row
 * and pass it to rp_key_check_later(). With on_conflict, the check is never deferred.
 */
bool rp_key_lock_new(Relation rel, TupleTableSlot *row, CommandId cid, bool on_conflict);
/*
 * Queue the key of a row for rp_key_checks_run(). Call this after storing the row, if
 * rp_key_lock_new() has returned false.
 */
void rp_key_check_later(Relation rel, TupleTableSlot *row);
/*
 * Ask the holders whether they already have any key that rp_key_check_later() has queued. ERROR for
 * a duplicate. Unless `all` is set, do nothing until enough keys are queued for a full request. The
 * rows of the queued keys must already be in the index.
 */
void rp_key_checks_run(bool all);
/* Let rp_key_lock_new() defer no check until CurrentMemoryContext is freed. */
void rp_key_checks_suspend_batches(void);
/* Empty the queue of rp_key_check_later(). Call this when the transaction has ended. */
void rp_key_checks_forget(void);

#endif /* RP_PLACEMENT_KEY_LOCK_H */
