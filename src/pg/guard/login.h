/*
 * login.h
 *	  Keeps login triggers from locking out peers, superusers and the readers of a node.
 */
#ifndef RP_GUARD_LOGIN_H
#define RP_GUARD_LOGIN_H

#include "postgres.h"

#include "fmgr.h"

/* Return whether a partner connects as this role. hooks.c sets it, because feeds/ is above us. */
extern bool (*rp_is_role_of_partner)(Oid role);

/* needs_fmgr_hook and fmgr_hook: take over the calls of login triggers. */
bool rp_login_needs_hook(Oid function);
void rp_login_event(FmgrHookEventType event, FmgrInfo *function);

/*
 * Return whether a login trigger runs this command, and it will be rolled back. The command must
 * then skip all steps, so that no other node is asked.
 */
bool rp_login_discards(Node *statement);

#endif /* RP_GUARD_LOGIN_H */
