/*
 * command.h
 *	  Which statements are schema changes, and what may go wrong with them on other nodes.
 */
#ifndef RP_SCHEMA_COMMAND_H
#define RP_SCHEMA_COMMAND_H

#include "postgres.h"

#include "nodes/parsenodes.h"

typedef enum RpCommandKind
{
	RP_COMMAND_OTHER = 0, /* not a schema change, or one that is never sent automatically */
	RP_COMMAND_STRICT,    /* rows may depend on it: a failure blocks its origin */
	RP_COMMAND_LOOSE, /* no row depends on it: if it fails, it is retried while apply continues */
	RP_COMMAND_LATER  /* runs after the transaction, in a process of its own */
} RpCommandKind;

RpCommandKind rp_command_kind(Node *statement);
/*
 * Return whether the command only sets a property to a value. Such a command is idempotent, and the
 * last of several wins.
 */
bool rp_command_is_setting(Node *statement);
/* Return whether the command sets a comment, a security label or a privilege of an object. */
bool rp_command_is_beside(const Node *statement);
/* Return whether the command calls functions to compute values or conditions for existing rows. */
bool rp_command_computes(Node *statement);
/* Return whether the command is an ALTER TABLE that adds a primary key. */
bool rp_command_adds_primary_key(Node *statement);
/* Return whether the command can revoke a privilege, and is safe to run twice. */
bool rp_command_may_revoke(const Node *statement);
/* Return whether the command drops what it touches. */
bool rp_command_drops(const Node *statement);
/* Return whether both commands add a value to an enum, and the values differ. */
bool rp_command_adds_values(const Node *a, const Node *b);
/*
 * Return whether the result of two commands that touch the same object can depend on their order.
 * Comments, labels and privileges do not depend on the other properties of the object.
 */
bool rp_command_order_matters(const Node *a, const Node *b);
/* Return whether the command converts the values of this column by USING. NULL: of any column. */
bool rp_command_converts(const Node *statement, const char *column);
/*
 * Return whether the command can change something that the definitions of its objects do not show.
 */
bool rp_command_has_hidden_result(Node *statement);
/* Return whether the command sets the owner of a database, or privileges on it. */
bool rp_command_is_about_database(const Node *statement);
/*
 * Return whether rp_command_is_about_database() is true, or the command creates, alters or drops a
 * role or a membership.
 */
bool rp_command_is_about_roles(const Node *statement);
/*
 * Return the existing roles that the command alters, or whose memberships it changes: RoleSpec *.
 */
List *rp_command_roles(Node *statement);
/* Return whether replicate_ddl() may send a statement that is not sent automatically. */
bool rp_command_may_be_requested(Node *statement);
/* Return whether objects of this type are relations. */
bool rp_command_names_relation(ObjectType type);
/* Return the relations whose properties the command changes, as it names them: RangeVar *. */
List *rp_command_relations(Node *statement);
/*
 * Return the CREATE TABLE AS that the statement runs, or NULL. CREATE MATERIALIZED VIEW does not
 * count.
 */
CreateTableAsStmt *rp_command_table_as(Node *statement);
/* Return the settings whose present value the command stores, by SET ... FROM CURRENT: char *. */
List *rp_command_current_settings(Node *statement);
/* Return where the command names a role as SESSION_USER: RoleSpec *. */
List *rp_command_session_users(Node *statement);
/* Parse the text of one command; ERROR unless the text has exactly one command. */
RawStmt *rp_command_parse(const char *text);

#endif /* RP_SCHEMA_COMMAND_H */
