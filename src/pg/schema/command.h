/*
 * command.h
 *	  Which statements are schema changes, and what may go wrong with them on other nodes.
 */
#ifndef RP_SCHEMA_COMMAND_H
#define RP_SCHEMA_COMMAND_H

#include "postgres.h"

#include "nodes/parsenodes.h"

/* Whether a statement is a schema change, and how other nodes run it. */
typedef enum RpCommandKind
{
	RP_COMMAND_OTHER = 0, /* not a schema change, or one that is never sent automatically */
	/* rows may depend on the command; if it fails, all later changes of its origin wait */
	RP_COMMAND_STRICT,
	/* no row depends on the command; if it fails, it is retried while apply continues */
	RP_COMMAND_LOOSE,
	RP_COMMAND_LATER /* the command takes long, so a schema worker runs it after the transaction */
} RpCommandKind;

/* Classify a parsed statement. Returns RP_COMMAND_OTHER if it is not sent automatically. */
RpCommandKind rp_command_kind(Node *statement);
/* Return whether a statement is a schema change, or EXPLAIN ANALYZE of one. */
bool rp_command_changes_schema(Node *statement);

/*
 * Return whether the command only sets a property to a value. Such a command is idempotent, and the
 * last of several wins.
 */
bool rp_command_is_setting(Node *statement);

/* Return whether the command sets a comment, a security label or a privilege of an object. */
bool rp_command_is_beside(const Node *statement);

/*
 * Return whether the command is an ALTER TABLE that calls functions for existing rows, in the
 * expression of a new column or a new constraint.
 */
bool rp_command_computes(Node *statement);

/* Return whether the command is an ALTER TABLE that adds a primary key. */
bool rp_command_adds_primary_key(Node *statement);

/* Return whether the command can revoke a privilege, and is safe to run twice. */
bool rp_command_may_revoke(const Node *statement);

/* Return whether the command gives an object in the database to another role. */
bool rp_command_changes_owner(const Node *statement);

/* Return whether the command is DROP of an object, DROP OWNED or DROP ROLE. */
bool rp_command_drops(const Node *statement);
/* Return whether the name of the object denotes no object, or another one, after the command. */
bool rp_command_takes_name(const Node *statement);

/* Return whether both commands add a value to an enum, and the values differ. */
bool rp_command_adds_values(const Node *a, const Node *b);

/*
 * Return whether the result of two commands that touch the same object can depend on their order.
 * Comments, labels and privileges do not depend on the other properties of the object.
 */
bool rp_command_order_matters(const Node *a, const Node *b);

/*
 * Return whether the command has ALTER COLUMN ... TYPE ... USING for the named column. If column is
 * NULL, any column counts.
 */
bool rp_command_converts(const Node *statement, const char *column);

/*
 * Return whether the command can have an effect that the definitions of its objects do not show.
 * Examples are REFRESH MATERIALIZED VIEW, and converting a column with USING.
 */
bool rp_command_has_hidden_result(Node *statement);

/* Return whether the command sets the owner of a database, or privileges on it. */
bool rp_command_is_about_database(const Node *statement);

/*
 * Return whether the command creates, alters or drops a role or a role membership, or sets the
 * owner or the privileges of a database.
 */
bool rp_command_is_about_roles(const Node *statement);

/* Return whether the command can run the script of an extension. */
bool rp_command_runs_script(const Node *statement);

/* Return whether replicate_ddl() may send a statement that is not sent automatically. */
bool rp_command_may_be_requested(Node *statement);

/* Return whether objects of this type are relations, such as tables, views and indexes. */
bool rp_command_names_relation(ObjectType type);

/*
 * Return the names of the relations whose properties the command changes, as a list of RangeVar *.
 */
List *rp_command_relations(Node *statement);

/*
 * Return the CREATE TABLE AS that the statement runs, directly or under EXPLAIN ANALYZE. Returns
 * NULL for all other statements, including CREATE MATERIALIZED VIEW.
 */
CreateTableAsStmt *rp_command_table_as(Node *statement);

/* Parse the text of one command; ERROR unless the text has exactly one command. */
RawStmt *rp_command_parse(const char *text);

/* Return the utility statement that an EXPLAIN runs, or NULL. */
Node *rp_command_explained(Node *statement);

/* Return the OIDs of the relations that CREATE TABLE names after LIKE. Takes no lock. */
List *rp_command_models(const Node *statement);

/* Return the names (String *) of the columns that get a new type or generation expression. */
List *rp_command_redefined_columns(const Node *statement);

#endif /* RP_SCHEMA_COMMAND_H */
