/*
 * lock.h
 *	  The schema lock, so that only one node at a time changes the schema.
 */
#ifndef RP_SCHEMA_LOCK_H
#define RP_SCHEMA_LOCK_H

#include "postgres.h"

#include "access/xact.h"

#include "node/shmem.h"

/*
 * Take the schema lock for the current transaction, unless it holds the lock already. Waits up to
 * replp2p.ddl_lock_timeout for other nodes, and until their last schema changes are applied here.
 * ERROR if that is not possible. Returns whether this call has acquired the lock.
 */
bool rp_schema_lock(RpNode *node);
/* Release the lock early, because the transaction has sent nothing since it acquired the lock. */
void rp_schema_unlock(void);

/* Release the lock at the end of the transaction. */
void rp_schema_lock_xact_event(XactEvent event);

/* Release the lock if the first change that needed it is rolled back. */
void rp_schema_lock_subxact_event(SubXactEvent event, SubTransactionId subtransaction);

#endif /* RP_SCHEMA_LOCK_H */
