/*
 * function_owner.h
 *	  Prevents functions of ordinary users from running with the rights of another role.
 */
#ifndef RP_SUPPORT_FUNCTION_OWNER_H
#define RP_SUPPORT_FUNCTION_OWNER_H

#include "postgres.h"

#include "catalog/objectaccess.h"
#include "fmgr.h"

/* Return the owner of a function; InvalidOid if that is a superuser. */
Oid rp_function_ordinary_owner(Oid function);
/*
 * Return whether a function of an ordinary user is running, and code of ours has caused the call.
 */
bool rp_ordinary_function_is_running(void);
/*
 * While refuse is set, raise an ERROR if a superuser's function with possible side effects is about
 * to run as a superuser. Set it for statements whose text comes from ordinary users. An ERROR does
 * not reset it.
 */
void rp_function_effects_refuse(bool refuse);

/* needs_fmgr_hook: return whether rp_function_event() must see the calls of this function. */
bool rp_function_needs_hook(Oid function);

/* fmgr_hook: a call starts or ends. Calls from statements of clients are not affected. */
void rp_function_event(FmgrHookEventType event, FmgrInfo *function);

/* Object access hook: check a function for which no fmgr_hook is called. */
void rp_function_access(ObjectAccessType access, Oid class_id, Oid object, int sub_id, void *arg);

#endif /* RP_SUPPORT_FUNCTION_OWNER_H */
