/*
 * command.h
 *	  Which statements are replicated, and what their text says.
 */
#ifndef RP_SCHEMA_COMMAND_H
#define RP_SCHEMA_COMMAND_H

#include "postgres.h"

#include "nodes/parsenodes.h"

/* Whether and how a command is replicated. The letters are in replp2p.schema_log: ONLY APPEND. */
typedef enum RpCommandKind
{
	RP_COMMAND_OTHER = 0,     /* it is never sent automatically */
	RP_COMMAND_ORDERED = 'o', /* a schema change: all nodes run it in the order of the turns */
	/* The others find their relation as a late row does: run/unordered.c. */
	RP_COMMAND_REFRESH = 'r',
	RP_COMMAND_LIST = 'l', /* it sets the list of a table's replicas */
	RP_COMMAND_RAISE = 's' /* setval(), which is no statement of its own */
} RpCommandKind;

/* Classify a parsed statement. Returns RP_COMMAND_OTHER if it is not sent automatically. */
RpCommandKind rp_command_kind(Node *statement);
/* Return whether a statement is a schema change, or EXPLAIN ANALYZE of one. */
bool rp_command_changes_schema(Node *statement);

/* Return whether the command sets a comment, a security label or a privilege of an object. */
bool rp_command_sets_metadata(const Node *statement);

/*
 * Return whether the command is an ALTER TABLE that calls functions for existing rows, in the
 * expression of a new column or a new constraint.
 */
bool rp_command_computes(Node *statement);

/* Return the constraints that an ALTER TABLE or CREATE TABLE adds: Constraint *. */
List *rp_command_constraints(Node *statement);

/* Return whether the command is an ALTER TABLE that adds a primary key. */
bool rp_command_adds_primary_key(Node *statement);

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

/* Return the clause SET or RESET of ALTER DATABASE, or of ALTER ROLE ALL IN DATABASE; or NULL. */
const VariableSetStmt *rp_command_database_setting(const Node *statement);

/* Return whether the command sets the owner, privileges or settings of a database. */
bool rp_command_is_about_database(const Node *statement);

/*
 * Return whether the command creates, alters or drops a role or a role membership, or sets the
 * owner, privileges or settings of a database.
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
