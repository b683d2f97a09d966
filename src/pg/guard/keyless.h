/*
 * keyless.h
 *	  Lets updates and deletes in tables without a key write their old rows to the WAL.
 */
#ifndef RP_GUARD_KEYLESS_H
#define RP_GUARD_KEYLESS_H

#include "postgres.h"

#include "executor/execdesc.h"

/*
 * Call function(arg), which runs a stage of the executor for `query`. During the call, target
 * tables without a key behave as if they had REPLICA IDENTITY FULL. So updates and deletes write
 * the old rows to the WAL.
 */
void rp_keyless_call(QueryDesc *query, void (*function)(void *arg), void *arg);

/*
 * Do the same for a partition to which INSERT ... ON CONFLICT DO UPDATE routes a row, until the
 * present rp_keyless_call() ends. A partition does not inherit the replica identity.
 */
void rp_keyless_partition_override(EState *estate, Relation partition);
/* Before a subscription commits: ERROR if it has changed rows without logging the old ones. */
void rp_keyless_subscription_check(const char *subscription);

#endif /* RP_GUARD_KEYLESS_H */
