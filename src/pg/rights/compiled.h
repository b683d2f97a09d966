/*
 * compiled.h
 *	  Prevents one role from choosing what the server compiles and caches for another role.
 */
#ifndef RP_RIGHTS_COMPILED_H
#define RP_RIGHTS_COMPILED_H

#include "postgres.h"

/*
 * From now on, note each PL/pgSQL function of this process that may have been compiled with
 * settings which its owner has not chosen. Call this before the process runs code for a role.
 * `running` is rp_owner_running().
 */
void rp_compiled_watch(Oid (*running)(void));

/*
 * Let PL/pgSQL compile the noted functions again at their next call. Call this whenever the code of
 * one role has ended. Reads no catalog, so an abort can call it.
 */
void rp_compiled_discard(void);

/*
 * Report that the server prepares a call of a function in the code of a role.
 * Unless may_have_custom is true, the slow search for changed custom settings is skipped.
 */
void rp_compiled_call(Oid function, bool may_have_custom);
/* Report that the server may inline a function in an expression that it caches for all roles. */
void rp_compiled_inline(void);
/* Report that the caches can have something that only the running role may use. */
void rp_compiled_distrust(void);

/*
 * Reset the server's caches if they can hold a result that depends on the settings of another role.
 * Call this in a transaction, before the code of `role` begins. is_nested says that other code has
 * not ended yet. It can have an index open, whose entry is not reset, so the next call resets
 * again.
 */
void rp_compiled_enter(Oid role, bool is_nested);

#endif /* RP_RIGHTS_COMPILED_H */
