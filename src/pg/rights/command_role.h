/*
 * command_role.h
 *	  Runs a command as the role that has sent it.
 */
#ifndef RP_RIGHTS_COMMAND_ROLE_H
#define RP_RIGHTS_COMMAND_ROLE_H

#include "postgres.h"

#include "rights/owner.h"

/*
 * Switch to a role to run a command that it has sent, until rp_owner_end(). Unlike
 * rp_owner_begin(), this sets no time limit, since a command may have to read or write a whole
 * table. The command cannot switch back to the process's own user. If restricted is false, the
 * command may also leave objects in the session, such as temporary tables. Only the scripts of
 * extensions need that.
 */
void rp_role_begin(Oid role, bool restricted, RpOwner *before);
/*
 * Call function(arg) as the current user, but without the security restrictions that
 * rp_role_begin() or rp_owner_begin() has set. The function must run no code of a user.
 */
void rp_role_unrestricted(void (*function)(void *arg), void *arg);
/*
 * Fire the deferred triggers now, and close all cursors. Call this after rp_role_begin() with
 * restricted = false, while the role is still in effect. Otherwise the server would run deferred
 * triggers and the queries of cursors WITH HOLD at commit, as the process's own user.
 */
void rp_role_finish(void);

/*
 * Make `role` the session user, also across transactions, and prevent SET from changing the user.
 * This replaces rp_role_begin() for commands that need several transactions. Use it only in a
 * process that runs nothing but commands on behalf of roles. InvalidOid switches back to the
 * process's own user. Must be called in a transaction.
 */
void rp_session_role_set(Oid role);

/*
 * In a worker, let session_user be the owner of a relation, until rp_owner_end(). The current user
 * stays. Use this for commands that build an index: the server itself then switches to the owner.
 */
void rp_owner_begin_session(Oid relation, RpOwner *before);

#endif /* RP_RIGHTS_COMMAND_ROLE_H */
