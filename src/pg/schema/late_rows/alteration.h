/*
 * alteration.h
 *	  What an ALTER TABLE does to the rows and the key of each table.
 */
#ifndef RP_SCHEMA_LATE_ROWS_ALTERATION_H
#define RP_SCHEMA_LATE_ROWS_ALTERATION_H

#include "postgres.h"

#include "schema/late_rows/columns.h"

/* What a command does to one replicated table. */
typedef struct RpAlteration
{
	Oid table;
	bool rewrites;        /* its rows get a new xmin */
	bool adds_varying;    /* they get a column whose values differ for each row or node */
	bool is_unrepeatable; /* the old form of a row does not determine the new one */
	bool mixes_columns;   /* a USING reads another column than its own */
	bool had_key;
	bool changes_key;
	bool extends_key; /* see rp_key_is_extended() */
	bool drops_key_column;
	List *dropped; /* char *: the names of all dropped columns */
} RpAlteration;

/* Return whether a statement has any part for which one of these facts can matter. */
bool rp_alteration_is_possible(const Node *statement);
/*
 * Return an RpAlteration * for each table of a command that has run. has_written says that its
 * functions have written to replicated tables.
 */
List *rp_alterations_find(const RpTableCommand *command, bool has_written);
/* The same before it runs. This can overlook a fact, and raises the errors of its expressions. */
List *rp_alterations_foresee(const RpTableCommand *command);

/* Return whether REPLICA IDENTITY USING INDEX has added columns to a table's key, and removed none.
 */
bool rp_key_is_extended(const Node *statement, const RpColumns *before, const RpColumns *now);

/* What the existing rows of a table get in a new column. */
typedef enum RpAddedValues
{
	RP_ADDED_UNSTORED, /* NULL, the value in RpColumn, or a generated one */
	RP_ADDED_CONSTANT, /* the present default, which is immutable */
	RP_ADDED_VARYING   /* a value that may differ from row to row, or from node to node */
} RpAddedValues;

/* Return that for a column that a command adds. is_rewritten: the command rewrites its table. */
RpAddedValues rp_added_values(const RpTableCommand *command, const RpColumn *column,
							  bool is_rewritten);

#endif /* RP_SCHEMA_LATE_ROWS_ALTERATION_H */
