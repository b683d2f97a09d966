/*
 * author.h
 *	  Restricts the schema changes of roles that own no tables.
 */
#ifndef RP_SCHEMA_AUTHOR_H
#define RP_SCHEMA_AUTHOR_H

#include "postgres.h"

#include "schema/touched.h"

/*
 * Which kinds of permanent objects a role owns in this database, or can create. The numbers are
 * stored in replp2p.schema_log.
 */
typedef enum RpShare
{
	RP_SHARE_NONE = 0,  /* at most views and functions */
	RP_SHARE_TABLES = 2 /* tables, or other objects on which rows can depend */
} RpShare;

/* Return which kinds of permanent objects the role owns in this database, or can create. */
RpShare rp_author_share(Oid role);

/* Return whether a superuser acts as this role, as pg_restore does for each grantor. */
bool rp_author_is_impersonated(Oid role);

/*
 * Raise an ERROR if a role that owns no tables may not send this schema change, because the command
 * could disturb other nodes. share is the result of rp_author_share(role). Call this after
 * rp_touched_finish().
 */
void rp_author_check(Oid role, RpShare share, Node *statement, const RpTouched *touched);

/*
 * Raise an ERROR if a command is too large for its role. size is that of its text and settings, and
 * total that of all commands of its transaction so far, both in bytes.
 */
void rp_author_check_size(Oid role, RpShare share, size_t size, size_t total);

/* The part of rp_author_check() that refuses predefined roles, as other nodes would. */
void rp_author_check_predefined(Oid role);

/* SQL for a row of schema_log: false for setval() and a plain REFRESH, which nothing repeats. */
#define RP_MAY_RUN_AGAIN "(NOT is_raise AND command !~* '^[[:space:]]*refresh')"

/* Raise an ERROR if a role without tables has too many commands that this node must still keep. */
void rp_author_check_backlog(Oid role, RpShare share, const Node *statement);

#endif /* RP_SCHEMA_AUTHOR_H */
