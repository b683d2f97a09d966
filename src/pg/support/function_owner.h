/*
 * function_owner.h
 *	  Prevents functions of ordinary users from running with the rights of another role.
 */
#ifndef RP_SUPPORT_FUNCTION_OWNER_H
#define RP_SUPPORT_FUNCTION_OWNER_H

#include "postgres.h"

#include "catalog/objectaccess.h"
#include "executor/execdesc.h"
#include "fmgr.h"

/* Return the owner of a function, or InvalidOid for a superuser. ERROR if the function is gone. */
Oid rp_function_ordinary_owner(Oid function);
/*
 * Return whether an ordinary role has chosen the present statement: by a function of its own, by a
 * cursor, or by another function that its table or command calls. Only calls that this extension
 * has caused count, not calls from a client's own statements.
 */
bool rp_ordinary_code_is_running(void);
/* Return and forget the code of the last error in a function of an ordinary user; 0: none. */
int rp_function_error_take(void);
/* Return whether a built-in function runs a query of its caller, as query_to_xml() does. */
bool rp_function_runs_queries(Oid function);
/* Return whether `role` could gain a right if code that runs as `lender` called a function. */
bool rp_function_lends_rights(Oid function, Oid lender, Oid role);

/*
 * Let a query with lent rights start no parallel workers, whatever its code has set. They would
 * know none of the rules of owner.h. Called before ExecutorStart.
 */
void rp_function_statement_starts(QueryDesc *query);

/*
 * Return whether the calls of a function must go through rp_function_event(). Called by our
 * needs_fmgr_hook.
 */
bool rp_function_needs_hook(Oid function);

/*
 * Wrap the call of a function, so that a non-superuser's function does not run with the rights of
 * another role, and obeys the time limit. Called by our fmgr_hook when a call starts or ends. Calls
 * from statements of clients are not affected.
 */
void rp_function_event(FmgrHookEventType event, FmgrInfo *function);

/*
 * Check a function that is about to be executed, also a built-in one that no fmgr_hook sees.
 * Called by our object access hook.
 */
void rp_function_access(ObjectAccessType access, Oid class_id, Oid object, int sub_id, void *arg);

/*
 * If set, this is called before the outermost function of an ordinary user begins, with its owner.
 * It may raise an ERROR then. It is called with InvalidOid when the function has ended.
 */
extern void (*rp_ordinary_call_watch)(Oid owner);

/*
 * If a process sets this before it prepares any call, a function of users that is not written in C
 * raises an ERROR instead of running.
 */
extern bool rp_only_c_functions;

#endif /* RP_SUPPORT_FUNCTION_OWNER_H */
