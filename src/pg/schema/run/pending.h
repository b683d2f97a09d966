/*
 * pending.h
 *	  The work that commands of other nodes leave to processes of their own.
 */
#ifndef RP_SCHEMA_RUN_PENDING_H
#define RP_SCHEMA_RUN_PENDING_H

#include "postgres.h"

#include "node/shmem.h"
#include "schema/entry.h"

/* Let a schema worker fill entry->to_build. Call this in the transaction of the command. */
void rp_pending_add(const RpSchemaEntry *entry);

/* The same for a REFRESH. It replaces the earlier ones of its view that still wait. */
void rp_pending_refresh(const RpSchemaEntry *entry);

/* List a command that this node does not run, because of its settings. */
void rp_pending_ignore(const RpSchemaEntry *entry);

/*
 * Take a waiting command for this schema worker, and identify the command in *entry. The command
 * stays locked until rp_pending_release(). Returns false if no waiting command is free. Call this
 * in a transaction.
 */
bool rp_pending_take(RpSchemaEntry *entry);

/* Release the lock that rp_pending_take() or rp_pending_keep() has taken on a command. */
void rp_pending_release(const RpSchemaEntry *entry);

/*
 * Lock a command from rp_pending_take() again, after an abort has released the lock. Returns false
 * if another process has taken the command in the meantime.
 */
bool rp_pending_keep(const RpSchemaEntry *entry);

/* Remove a command from the list, because its work is done or no longer needed. */
void rp_pending_done(const RpSchemaEntry *entry);

/* Record that an attempt has failed, and schedule the next one. */
void rp_pending_failed(const RpSchemaEntry *entry, const ErrorData *error);

/* Record the lock timeout of a command that stays taken, and runs again when it can. */
void rp_pending_blocked(const RpSchemaEntry *entry, const ErrorData *error);

/*
 * Terminate the schema workers that may hold the lock for which apply has just waited in vain.
 * slot: of the origin of its command. Their commands start again from the beginning after some
 * seconds. Only the apply worker may call this.
 */
void rp_pending_yield(int slot);

/* Let these commands start again at once, because apply waits for one of them now. */
void rp_pending_resume(void);

/*
 * Start a schema worker for waiting commands. The apply worker calls this between transactions.
 * Returns the monotonic time of the next call in microseconds, or 0 if no work is left.
 */
int64 rp_pending_upkeep(RpNode *node);

#endif /* RP_SCHEMA_RUN_PENDING_H */
