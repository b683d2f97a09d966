/*
 * name_locks.h
 *	  Keeps the names in a command from changing their meaning until its transaction commits.
 */
#ifndef RP_SCHEMA_NAME_LOCKS_H
#define RP_SCHEMA_NAME_LOCKS_H

#include "postgres.h"

#include "access/xact.h"

#include "node/shmem.h"
#include "schema/touched.h"

/* Call this before a command looks up any name. Pass the result to rp_used_names_lock(). */
uint64 rp_renames_seen(RpNode *node);

/*
 * Call this after a command that is sent. If it has renamed one of `objects` (ObjectAddress *), or
 * their labels or attributes, wait for the transactions whose commands use them.
 */
void rp_renamed_lock(RpNode *node, const Node *statement, const List *objects);

/*
 * Lock what the objects of a command use, until the transaction ends. `objects` is
 * touched->objects before rp_touched_finish(). ERROR if another transaction has renamed any of it
 * since rp_renames_seen() has returned `seen`.
 */
void rp_used_names_lock(RpNode *node, const RpTouched *touched, const List *objects, uint64 seen);

/* Transaction callback. */
void rp_name_locks_xact_event(XactEvent event);
/* Call this when a transaction has released its locks. */
void rp_name_locks_released(void);

#endif /* RP_SCHEMA_NAME_LOCKS_H */
