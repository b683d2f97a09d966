/*
 * keyless.h
 *	  Lets updates and deletes in tables without a key write their old rows to the WAL.
 */
#ifndef RP_GUARD_KEYLESS_H
#define RP_GUARD_KEYLESS_H

#include "postgres.h"

#include "executor/execdesc.h"

/* Register the callback of the relation cache. Called by _PG_init. */
void rp_keyless_install(void);

/*
 * Call function(arg), a stage of the executor. During the call, the query's tables that have no key
 * write their old rows to the WAL.
 */
void rp_keyless_call(QueryDesc *query, void (*function)(void *arg), void *arg);

#endif /* RP_GUARD_KEYLESS_H */
