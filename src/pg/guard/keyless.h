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

/* Call a part of the executor. Meanwhile, the tables without a key log their old rows. */
void rp_keyless_call(QueryDesc *query, void (*function)(void *arg), void *arg);

#endif /* RP_GUARD_KEYLESS_H */
