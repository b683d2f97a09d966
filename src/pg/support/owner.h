/*
 * owner.h
 *	  The one way to run code that belongs to the owner of a table.
 *
 * THE RULE: code that belongs to a user runs as that user, never as the superuser that a worker, or
 * the caller of one of our functions, may be.
 *
 * Such code is everywhere around a table: column defaults, generated columns, index expressions and
 * predicates, CHECK and domain constraints, casts, triggers, rules, row-level security, and the
 * functions and operators of the user's types. The server also runs such code before any row is
 * touched: it evaluates IMMUTABLE functions when it opens an index, prepares an expression, or
 * plans a query.
 *
 * So our code switches to the owner of a table before any of these steps:
 *
 *	  RpOwner before;
 *
 *	  rp_owner_begin(owner, &before);
 *	  ... open indexes, prepare expressions, store rows ...
 *	  rp_owner_end(&before);
 *
 * In a worker, session_user is the owner, too.
 *
 * Parts of a table can belong to other roles. Then its code runs as the least privileged of these
 * roles: code_role.h.
 *
 * A client's session is different from a worker or a peer's session. The client has filled it with
 * temporary objects, settings and compiled functions, and any of these can make the owner's code
 * run code of the client. So there, no function of this file switches to a role with a right that
 * the client lacks. It switches to the lesser of the two roles instead. In a worker, a function
 * that calls our code counts as a client.
 *
 * Calls nest. A nested call for the same owner is very cheap, so each function that runs an owner's
 * code calls rp_owner_begin() itself. A nested call for another owner first suspends the outer
 * identity, so the settings of one owner never reach the code of another. Statements on our own
 * tables also suspend the owner's identity (catalog.h).
 *
 * What the owner's code leaves behind:
 *
 *	  settings				undone by rp_owner_end(), whether set by SET or set_config()
 *	  user id				restored; changing it is refused meanwhile
 *	  advisory locks		a worker releases those of the session when its transaction ends. In a
 *							session they stay, because the session's user may have taken them
 *	  cursors, large objects
 *							closed by the outermost rp_owner_end(), except in a client's session
 *	  plans, connections, setseed()
 *							reset before a function of another role runs (leftovers.c)
 *	  temporary tables, prepared statements, cursors WITH HOLD, LISTEN, deferred triggers
 *							refused (SECURITY_RESTRICTED_OPERATION)
 *	  compiled functions, cached values
 *							discarded if it has chosen their settings (compiled.c)
 *	  currval(), names of custom settings, variables of extensions and languages
 *							not undone
 *
 * After an ERROR no cleanup is necessary: the abort of the transaction or subtransaction restores
 * the user and the settings.
 *
 * In the apply worker, the code may also take no longer than replp2p.change_timeout
 * (time_limit.h).
 *
 * contrib/lint/owners_have_one_way proves that no other file changes the user id, and that no
 * worker reaches code of users in another way.
 */
#ifndef RP_SUPPORT_OWNER_H
#define RP_SUPPORT_OWNER_H

#include "postgres.h"

#include "access/transam.h"

#include "support/time_limit.h"

/*
 * An OID that no role has. Code that runs under this OID has only the privileges of PUBLIC, and can
 * own nothing. guard/lent_rights.c restricts its queries further.
 */
#define RP_PUBLIC_ONLY ((Oid) (FirstNormalObjectId - 1))

/*
 * Return the less privileged of two roles: the role whose privileges the other role also has.
 * Returns RP_PUBLIC_ONLY if neither has the privileges of the other.
 */
Oid rp_role_lesser(Oid a, Oid b);

/*
 * Filled by a function that switches the user, such as rp_owner_begin(). Pass it to the matching
 * function that switches back, such as rp_owner_end().
 */
typedef struct RpOwner
{
	bool changed; /* false: there is nothing to restore */
} RpOwner;

/* Declare that this session belongs to another member, which has proven that. It is no client. */
void rp_owners_serve_peer(void);
/* Return whether that was declared. */
bool rp_session_is_of_peer(void);
/* Return whether the session belongs to no client: this is a worker, or it serves a member. */
bool rp_owners_share_session(void);
/*
 * Return the role that can read a table for the caller: its owner, unless this is the session of a
 * client that lacks the owner's rights. Then return the client's role.
 */
Oid rp_owner_or_client(Oid owner);
/* Return whether a client has called our code with another role's rights: SECURITY DEFINER. */
bool rp_client_is_definer(void);

/*
 * Switch to the role `owner` to run the code of its table, until rp_owner_end(before). The code
 * runs as a security-restricted operation, with fixed values of search_path, DateStyle and similar
 * settings. Must be called in a transaction.
 */
void rp_owner_begin(Oid owner, RpOwner *before);
/*
 * Switch to a table's owner like rp_owner_begin(), but always set search_path, DateStyle and the
 * other fixed settings. rp_owner_begin() skips that in a worker, which has set them at its start.
 */
void rp_owner_begin_pinned(Oid owner, RpOwner *before);
/*
 * Switch to a table's owner like rp_owner_begin(), but keep the current settings. Use this only for
 * a client that has all rights of the owner anyway.
 */
void rp_owner_begin_as_is(Oid owner, RpOwner *before);
/*
 * Like rp_owner_begin(), for a statement of ours that may read or write the whole table. Only the
 * functions that it calls have a time limit. Do not use rp_role_begin() for that: the owner has not
 * sent this statement, so functions of other roles must not get its rights.
 */
void rp_owner_begin_statement(Oid owner, RpOwner *before);
/*
 * Like rp_owner_begin(), for a command in which the server switches to the owner of each table
 * itself. session_user follows it whenever the server is about to call a function.
 */
void rp_owner_begin_several(RpOwner *before);
/* The same inside a function, which keeps its user. Lasts until rp_function_end(). */
void rp_functions_begin_several(RpOwner *before);
/* Return whether that is so now. It is not inside such a function. */
bool rp_session_user_follows(void);
/* If it is, let session_user be the current user. */
void rp_session_user_follow(void);
/*
 * Keep the current user, but use the restrictions and the fixed settings of rp_owner_begin() until
 * rp_owner_end(). Used to run parts of the user's own query.
 */
void rp_client_begin_pinned(RpOwner *before);
/*
 * Restore the user and the settings that were in effect before the call that filled *before. Raises
 * an ERROR if the owner's code has exceeded its time limit.
 */
void rp_owner_end(const RpOwner *before);

/*
 * Switch to a role for one call of a user's function, until rp_function_end(). The function runs as
 * a security-restricted operation, and is subject to row security. It sees the settings of its
 * caller. For a SECURITY DEFINER function, the server has switched to the role already. If
 * lowered_to is valid, session_user gets no right that this role lacks. Used by function_owner.c.
 */
void rp_function_begin(Oid role, Oid lowered_to, RpOwner *before);

/* What rp_function_call_end() restores. */
typedef struct RpCall
{
	Oid caller;
	int definer_in;
} RpCall;

/*
 * Declare that a function is being called. The current user so becomes the client of our code. Pass
 * the result to rp_function_call_end() after the call, even after an ERROR.
 */
RpCall rp_function_call_begin(bool is_definer);
/* Undo rp_function_call_begin(). */
void rp_function_call_end(RpCall previous);
/* Return whether such a call has begun, and not ended. */
bool rp_function_is_running(void);
/*
 * Return whether a SECURITY DEFINER function has called the running code, without our code in
 * between. We have not lent the rights of that function, so its calls are as on a single server.
 */
bool rp_is_inside_definer(void);
/* Return whether a table has lent the present rights, and no client or definer has chosen to. */
bool rp_body_has_lent_rights(void);
/*
 * Return the user of the running function, or else of the running command. The server may have
 * switched to another one since, as for SECURITY DEFINER.
 */
Oid rp_enclosing_user(void);
/* Return whether code runs as RP_PUBLIC_ONLY, now or when the present calls have returned. */
bool rp_public_only_is_on_stack(void);
/* Return the level of settings that the last rp_function_begin() has opened. */
int rp_function_settings_level(void);
/* Like rp_function_end(), but keep what the function has set. */
void rp_function_end_keeping(const RpOwner *before);
/* Restore the user and the settings that were in effect before rp_function_begin(). */
void rp_function_end(const RpOwner *before);
/*
 * In a worker, let session_user be the owner of a relation, until rp_function_end(). The current
 * user stays. Use this for commands in which the server itself switches the current user to the
 * owner: those that build an index, or fill a materialized view.
 */
void rp_owner_begin_session(Oid relation, RpOwner *before);

/* Keep the user and session user, and allow rp_functions_lower() until rp_function_end(). */
void rp_functions_begin(RpOwner *before);
/*
 * Keep the current user, but give functions no right that `role` lacks. This holds for the calls
 * that the server makes itself, for example to simplify an expression. A built-in function cannot
 * change its user, so it is refused if it could use such a right (function_owner.c).
 *
 * Call this after a function of this file has switched the user. The matching end undoes it.
 */
void rp_functions_lower(Oid role);
/*
 * Do both, for a statement that copies an object of `author`. That role has not sent the statement,
 * so its functions run as code of a table.
 */
void rp_definition_begin(Oid author, RpOwner *before);
/*
 * Return the role from rp_functions_lower(). Returns InvalidOid if there is none, and inside a
 * function that was called since.
 */
Oid rp_functions_lowered_to(void);

/*
 * Why the running code has the rights of the current user: because a client has called the code, or
 * because this extension has ("lent" rights).
 */
typedef enum RpLender
{
	RP_NOT_LENT,        /* a client has called the code, as it would without replp2p */
	RP_LENT_BY_COMMAND, /* a worker runs a command, or a statement of its own */
	/* The code runs after rp_owner_begin(). Any role that writes to the table can trigger this. */
	RP_LENT_BY_TABLE
} RpLender;

/* Return why the running code has the rights of the current user. */
RpLender rp_owner_lender(void);
/*
 * Return the ordinary role whose code is running, or has called the running code. Returns
 * InvalidOid if there is none, and RP_PUBLIC_ONLY if there are several.
 */
Oid rp_owner_running(void);
/* Return whether this process is a worker of ours. */
bool rp_owners_are_in_worker(void);
/* Return whether a worker runs as a table's owner, and has announced no statement of its own. */
bool rp_owner_runs_expression(void);
/* Return whether our own statements run now, after rp_owner_leave_for_catalog(). */
bool rp_owner_is_catalog(void);
/*
 * Return whether a statement that starts in a worker comes from a user's code, and not from the
 * worker itself. A user's code is code of a table's owner, code called by a restricted command
 * (rp_role_begin), or a rule. `text` is the text of the statement, and `table` is the table to
 * which it writes.
 */
bool rp_is_users_statement(const char *text, Oid table);
/*
 * Declare that we are about to run a statement of our own on `table`, as the role to which we have
 * switched. rp_is_users_statement() then returns false for this table and this `text`, which is
 * compared by address. Call this again with text = NULL after the statement.
 */
void rp_owner_statement(const char *text, Oid table);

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
/* Declare that the command of that role fills a materialized view, as the owner of the view. */
void rp_session_refreshes(Oid view);

/*
 * Switch from a table's owner back to the process's own user and settings, until rp_owner_return().
 * Does nothing if the process does not run as an owner. Used for work and waits that do not concern
 * the owner's table.
 */
void rp_owner_leave(RpOwner *before);
/*
 * Switch to a superuser with a fixed search_path, until rp_owner_return(). This works whatever the
 * process's own user is. Use it only for statements on our own tables (catalog.h).
 */
void rp_owner_leave_for_catalog(RpOwner *before);
/*
 * Switch back to the user and the settings from before rp_owner_leave() or
 * rp_owner_leave_for_catalog().
 */
void rp_owner_return(const RpOwner *before);

/*
 * Turn on the time limit for code of table owners, for the life of this process. The code is
 * cancelled if it runs longer than replp2p.change_timeout. The time counts from rp_owner_begin() or
 * the last rp_owner_next(), until rp_owner_end().
 */
void rp_owners_limit(void);
/*
 * Let session_user remain the last owner after a commit, for the life of this process. A series of
 * small transactions on the tables of one owner then changes it only once. The current user is not
 * affected. session_user is reset by an abort, and by the next switch to anybody but that owner.
 */
void rp_owners_keep_session_user(void);
/* Restart the time limit for the next piece of work, for example the next row of a table. */
#define rp_owner_next() rp_time_limit_restart()

/*
 * Call this before a function runs that can use the state of the session. It gives the session to
 * the role whose code is running (leftovers.c). It does nothing in a client's session.
 */
void rp_session_claim(void);

#endif /* RP_SUPPORT_OWNER_H */
