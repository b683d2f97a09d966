/*
 * owner.h
 *	  The one way to run code that belongs to the owner of a table.
 *
 * Such code is everywhere around a table: defaults, generated columns, index expressions,
 * constraints, casts and triggers. The server runs some of it before any row is touched, when it
 * opens an index or plans a query. So our code switches to the owner before any of these steps:
 *
 *	  RpOwner before;
 *
 *	  rp_owner_begin(owner, &before);
 *	  ... open indexes, prepare expressions, store rows ...
 *	  rp_owner_end(&before);
 *
 * The code then runs as in a subscription of PostgreSQL 16: as that role, in a security-restricted
 * operation, and its settings are undone afterwards. README.md says what we do beyond that.
 *
 * A client has filled its session with temporary objects, settings and compiled functions, and any
 * of these can make the owner's code run code of the client. So if a client lacks the rights of the
 * owner, these functions switch to the client's role instead.
 *
 * Calls nest, and a nested call for the same owner is very cheap. After an ERROR no cleanup is
 * necessary. All functions must be called in a transaction.
 */
#ifndef RP_RIGHTS_OWNER_H
#define RP_RIGHTS_OWNER_H

#include "postgres.h"

#include "support/time_limit.h"

/* Filled by a function that switches the user. Pass it to rp_owner_end(). */
typedef struct RpOwner
{
	bool changed; /* false: there is nothing to restore */
} RpOwner;

/*
 * Switch to a table's owner, and to fixed values of search_path, DateStyle and the like. InvalidOid
 * stands for a table that is gone, and gives only the privileges of PUBLIC.
 */
void rp_owner_begin(Oid owner, RpOwner *before);
/* The same, but keep the settings. Use it only if their author has the rights of the owner. */
void rp_owner_begin_as_is(Oid owner, RpOwner *before);
/* Like rp_owner_begin(), for a statement of ours on the whole table. It has no time limit. */
void rp_owner_begin_statement(Oid owner, RpOwner *before);
/*
 * Like rp_owner_begin(), for a command in which the server switches to the owner of each table
 * itself. session_user follows it whenever the server is about to call a function.
 */
void rp_owner_begin_several(RpOwner *before);

/* Keep the user, but use the restrictions and the fixed settings. For parts of its own query. */
void rp_client_begin_pinned(RpOwner *before);
/*
 * Switch to the client, with its settings, for a query that it has not asked for. A function of an
 * ordinary role then runs as that role, or raises an ERROR if the client lacks its rights.
 */
void rp_client_begin_guarded(RpOwner *before);

/* Switch from an owner back to the user of the process, for work that does not concern its table.
 */
void rp_owner_leave(RpOwner *before);
/* Switch to a superuser with a fixed search_path. Only for statements on our own tables. */
void rp_owner_leave_for_catalog(RpOwner *before);

/* Undo the call that has filled *before. ERROR if the owner's code has exceeded its time limit. */
void rp_owner_end(const RpOwner *before);
/* Restart the time limit for the next piece of work, for example the next row of a table. */
#define rp_owner_next() rp_time_limit_restart()

#endif /* RP_RIGHTS_OWNER_H */
