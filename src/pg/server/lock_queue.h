/*
 * lock_queue.h
 *	  Chooses the victim of a deadlock. It gets the server's ERROR "deadlock detected".
 */
#ifndef RP_SERVER_LOCK_QUEUE_H
#define RP_SERVER_LOCK_QUEUE_H

#include "postgres.h"

#include "nodes/pg_list.h"

/*
 * Fail the process `pid` if it waits for a table that a member of the lock group of `leader` has
 * locked, and is not in that group. Return whether it did.
 */
bool rp_lock_wait_fail(pid_t pid, pid_t leader);
/*
 * Likewise for the group of this process, and for each process that waits for a further lock on
 * this table. Return whether there was any.
 */
bool rp_lock_upgrades_fail(Oid table);
/* Return the OIDs of the tables for which there are such waits, from one look at all locks. */
List *rp_lock_upgraded_tables(void);

#endif /* RP_SERVER_LOCK_QUEUE_H */
