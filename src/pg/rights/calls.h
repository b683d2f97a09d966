/*
 * calls.h
 *	  Follows the calls of users' functions, and keeps those of ordinary roles from running as a
 *	  superuser.
 */
#ifndef RP_RIGHTS_CALLS_H
#define RP_RIGHTS_CALLS_H

#include "postgres.h"

#include "catalog/objectaccess.h"
#include "executor/execdesc.h"
#include "fmgr.h"

/* Return the owner of a function, or InvalidOid for a superuser. ERROR if the function is gone. */
Oid rp_function_ordinary_owner(Oid function);
/* Return whether a function is written in C, so that it has no body with names. */
bool rp_function_is_in_c(Oid function);
/*
 * Return whether an ordinary role has chosen the present statement: by a function of its own, by a
 * cursor, or by another function that its table or command calls. Only calls that this extension
 * has caused count, not calls from a client's own statements.
 */
bool rp_ordinary_code_is_running(void);

/* Our needs_fmgr_hook: return whether a function's calls must go through rp_function_event(). */
bool rp_function_needs_hook(Oid function);
/* Our fmgr_hook: wrap a call that starts. Calls from statements of clients are not affected. */
void rp_function_event(FmgrHookEventType event, FmgrInfo *function);
/* Our object access hook: note a call that is being prepared, also that of a built-in function. */
void rp_function_access(ObjectAccessType access, Oid class_id, Oid object, int sub_id, void *arg);
/*
 * Let a query that runs with the rights of an owner start no parallel workers, whatever its code
 * has set. They would know none of these rules. Called before ExecutorStart.
 */
void rp_function_statement_starts(QueryDesc *query);

/*
 * If a process sets this before it prepares any call, a function of users that is not written in C
 * raises an ERROR instead of running.
 */
extern bool rp_only_c_functions;
/* Grows whenever the code of a table starts a statement that reads or writes a relation. */
extern uint64 rp_relations_used_by_code;

#endif /* RP_RIGHTS_CALLS_H */
