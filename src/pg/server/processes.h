/*
 * processes.h
 *	  Reads the server's array of processes, and their locks.
 */
#ifndef RP_SERVER_PROCESSES_H
#define RP_SERVER_PROCESSES_H

#include "postgres.h"

#include "nodes/pg_list.h"
#include "storage/proc.h"

/* Return the number of entries. Those of sessions and workers are the first MaxBackends. */
int rp_process_count(void);
/* Return an entry, which may be unused. Its process can change it at any time. */
const PGPROC *rp_process_at(int number);
/* Return the number of this process's entry. */
int rp_process_number(void);
/* Return whether an entry is that of a running session. Workers and WAL senders are none. */
bool rp_process_is_session(int number);

/* Return how many background workers are running, including those of other extensions. */
int rp_background_workers_count(void);
/* Return the other process that has this temporary schema, or 0. */
pid_t rp_temporary_schema_user(Oid schema);

/* Return whether this process waits for a heavyweight lock. A signal handler may call it. */
bool rp_process_waits_for_lock(void);
/* Return whether any process waits for a lock that this process holds. */
bool rp_own_lock_is_waited_for(void);
/* Return the relations of users that this process has locked in ROW EXCLUSIVE mode, by OID. */
List *rp_own_written_relations(void);
/* Return whether INSERT ... ON CONFLICT of this process has stored a row, but not confirmed it. */
bool rp_own_insertion_is_speculative(void);

/* `process` is the number of an entry. It is at least MaxBackends for a prepared transaction. */
typedef void (*RpHeldLockVisitor)(int process, const LOCKTAG *tag, LOCKMASK modes, void *context);
/*
 * Call `visit` for each holder of a lock, or of all locks if `tag` is NULL. A part of the lock
 * table is locked meanwhile. Weak locks on relations can be missing.
 */
void rp_held_locks_visit(const LOCKTAG *tag, RpHeldLockVisitor visit, void *context);

/* Tell concurrent index builds not to wait for this transaction, which has no snapshot yet. */
void rp_process_builds_safe_index(void);

#endif /* RP_SERVER_PROCESSES_H */
