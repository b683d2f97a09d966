/*
 * name_locks.h
 *	  Keeps the names in a command from changing their meaning until its transaction commits.
 */
#ifndef RP_SCHEMA_NAME_LOCKS_H
#define RP_SCHEMA_NAME_LOCKS_H

#include "postgres.h"

#include "access/xact.h"

#include "node/shmem.h"
#include "schema/outgoing.h"

/* Call this before a command looks up any name. Sets command->renames. */
void rp_name_locks_begin(RpOutgoing *command);

/*
 * Call this after a command that is sent. `objects` is RpTouched.objects before
 * rp_touched_finish(). If the command has renamed one of them, or their labels or attributes, this
 * waits for the transactions whose commands use it.
 */
void rp_renamed_lock(const RpOutgoing *command, const List *objects);

/*
 * Lock what the objects of a command use, until the transaction ends. ERROR if another transaction
 * has renamed any of it since the command began.
 */
void rp_used_names_lock(const RpOutgoing *command, const List *objects);

/* Transaction callback. */
void rp_name_locks_xact_event(XactEvent event);
/* Call this when a transaction has released its locks. */
void rp_name_locks_released(void);

#endif /* RP_SCHEMA_NAME_LOCKS_H */
