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
 * Take the group-wide schema lock for the current transaction. Waits until the other nodes have
 * given their permission, and until their last schema changes are applied here. Raises an ERROR if
 * that fails or takes longer than replp2p.ddl_lock_timeout. Returns true if this call has acquired
 * the lock, and false if the transaction holds it already or replp2p.ddl_lock is off.
 */
bool rp_schema_lock(RpNode *node);

/*
 * Release the schema lock, if this transaction holds it. Before the end of the transaction, call
 * this only if no schema change was sent since the lock was acquired.
 */
void rp_schema_unlock(void);

/* Return whether this transaction holds the schema lock. */
bool rp_schema_lock_is_held(void);

/* Transaction callback: release the schema lock at commit, abort or prepare. */
void rp_schema_lock_xact_event(XactEvent event);

/*
 * Subtransaction callback: release the schema lock if the subtransaction that acquired it is rolled
 * back.
 */
void rp_schema_lock_subxact_event(SubXactEvent event, SubTransactionId subtransaction);

#endif /* RP_SCHEMA_LOCK_H */
