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
 *	  temporary tables, prepared statements, cursors WITH HOLD, LISTEN, deferred triggers
 *							refused (SECURITY_RESTRICTED_OPERATION)
 *	  setseed(), currval(), memory and state of procedural languages
 *							not undone. None of these affects how other tables are stored
 *
 * After an ERROR no cleanup is necessary: the abort of the transaction or subtransaction restores
 * the user and the settings.
 *
 * In the apply worker, and in a join, the code may also take no longer than replp2p.change_timeout
 * (time_limit.h).
 *
 * contrib/lint/owners_have_one_way proves that no other file changes the user id, and that no
 * worker reaches code of users in another way.
 */
#ifndef RP_SUPPORT_OWNER_H
#define RP_SUPPORT_OWNER_H

#include "postgres.h"

#include "support/time_limit.h"

/* Whether there is anything for the second call of a pair to restore. */
typedef struct RpOwner
{
	bool changed;
} RpOwner;

/* Switch to the owner of a table. Must be called in a transaction. */
void rp_owner_begin(Oid owner, RpOwner *before);
/* Like rp_owner_begin(), but pin the settings even in a worker. */
void rp_owner_begin_pinned(Oid owner, RpOwner *before);
/*
 * Like rp_owner_begin(), but keep the current settings. Only for a client that has all rights of
 * the owner anyway.
 */
void rp_owner_begin_as_is(Oid owner, RpOwner *before);
/* Keep the current user, but pin the settings. Used for parts of that user's own query. */
void rp_client_begin_pinned(RpOwner *before);
void rp_owner_end(const RpOwner *before);

/*
 * Switch to a role for one call of a function: function_owner.c. The function sees the settings of
 * its caller, and what it sets is undone. is_definer: the function is SECURITY DEFINER, so the
 * server has already switched to the role.
 */
void rp_function_begin(Oid role, bool is_definer, RpOwner *before);
void rp_function_end(const RpOwner *before);

/* Why code runs with the rights of the current user. */
typedef enum RpLender
{
	RP_NOT_LENT,        /* a client has called it, as it would without replp2p */
	RP_LENT_BY_COMMAND, /* a worker runs a command, or a statement of its own */
	/* after rp_owner_begin(); any role that writes to the table can trigger this */
	RP_LENT_BY_TABLE
} RpLender;

RpLender rp_owner_lender(void);
/* Return whether this process is a worker of ours. */
bool rp_owners_are_in_worker(void);
/*
 * Return whether a statement that starts in a worker comes from a user's code: code of a table's
 * owner, code that a role's restricted command calls, or a rule. text is the text of the statement,
 * and table is the table to which it writes.
 */
bool rp_is_users_statement(const char *text, Oid table);
/*
 * Declare that the text at this address is our own statement for this table, run as the current
 * role, so that rp_is_users_statement() returns false for it. Pass NULL afterwards.
 */
void rp_owner_statement(const char *text, Oid table);

/*
 * Switch to a role to run a command on its behalf, until rp_owner_end(). Unlike rp_owner_begin(),
 * this sets no time limit, since a command may have to read or write a whole table. The command
 * cannot switch back to the process's own user. If restricted is false, the command may also leave
 * objects in the session, such as temporary tables. Only the scripts of extensions need that.
 */
void rp_role_begin(Oid role, bool restricted, RpOwner *before);
/*
 * Call a function as the current role, but without any restriction. It must run no code of a user.
 */
void rp_role_unrestricted(void (*function)(void *arg), void *arg);
/*
 * Fire the deferred triggers now, and close all cursors. Call this after rp_role_begin() with
 * restricted = false, while the role is still in effect. Otherwise the server would run deferred
 * triggers and the queries of cursors WITH HOLD at commit, as the process's own user.
 */
void rp_role_finish(void);
/*
 * Like rp_role_begin(), for a process that only runs such commands, and for commands that need
 * several transactions. InvalidOid switches back to the process's own user. Call in a transaction.
 */
void rp_session_role_set(Oid role);

/*
 * Suspend the identity of a table's owner until rp_owner_return(): the process has its own user and
 * settings meanwhile. Has no effect if the process does not run as an owner. Used for work and
 * waits that do not concern the owner's table.
 */
void rp_owner_leave(RpOwner *before);
/*
 * Like rp_owner_leave(), but with the rights of a superuser and a pinned search_path, whatever the
 * process's own user is. Only for statements on our own tables: catalog.h.
 */
void rp_owner_leave_for_catalog(RpOwner *before);
void rp_owner_return(const RpOwner *before);

/*
 * From now on, cancel code of owners in this process if one piece of work takes longer than
 * replp2p.change_timeout. A piece ends at rp_owner_end() or rp_owner_next().
 */
void rp_owners_limit(void);
/* Restart the time limit for the next piece of work, for example the next row of a table. */
#define rp_owner_next() rp_time_limit_restart()

/*
 * Pin the settings on which the text and the meaning of values depend, for the life of this
 * process. Once per worker; rp_owner_begin() then has less to do.
 */
void rp_settings_pin(void);
/* Pin the same settings on a new GUC nesting level. Returns the level, for AtEOXact_GUC(). */
int rp_settings_pin_level(void);

/*
 * Change a setting on the current GUC nesting level (NewGUCNestLevel), with the rights of the
 * current user. ERROR if that is not possible.
 */
void rp_setting_lend(const char *name, const char *value);

#endif /* RP_SUPPORT_OWNER_H */
