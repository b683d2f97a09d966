/*
 * columns.h
 *	  The columns of tables, as they are now or were before a command.
 */
#ifndef RP_SCHEMA_LATE_ROWS_COLUMNS_H
#define RP_SCHEMA_LATE_ROWS_COLUMNS_H

#include "postgres.h"

#include "datatype/timestamp.h"
#include "nodes/bitmapset.h"
#include "nodes/pg_list.h"

/*
 * A schema change that has run or is running, with the facts needed to find its effect on tables.
 */
typedef struct RpTableCommand
{
	const Node *statement;
	Oid role;
	Datum settings;   /* settings of the session that first ran the command, as in RpExecContext */
	CommandId before; /* command id of the transaction when the command began */
	List *relations;  /* OIDs of the relations that the command touched */
	List *schemas;    /* OIDs of the schemas that the command touched */
	TimestampTz began_at; /* now() of the command */
	List *narrowed;       /* see rp_narrowed_partitions() */
	List *reloaded;       /* OIDs of the tables whose resulting rows are sent */
} RpTableCommand;

/* A type with its modifier, such as numeric(10,2). */
typedef struct RpColumnType
{
	Oid id;
	int32 typmod;
} RpColumnType;

/* A column of a table. A table without columns has one entry, with number 0. */
typedef struct RpColumn
{
	Oid relation;
	bool is_table; /* false if the relation is not a plain table; then only its row type matters */
	bool is_followed; /* it is a table, sequence or materialized view: other nodes send its name */
	char schema[NAMEDATALEN];
	char table[NAMEDATALEN];
	int number;
	char name[NAMEDATALEN];
	RpColumnType type;
	Oid collation;
	bool required; /* NOT NULL */
	int key;       /* position in the table's key, from 1; 0: not a key column */
	/*
	 * the column's value in rows that are older than the column, as the text of an array with one
	 * element; NULL if there is none
	 */
	char *value;
	bool computed;           /* the column is generated, so other nodes do not send its values */
	Oid file;                /* relfilenode of the table */
	char owner[NAMEDATALEN]; /* name of the table's owner */
} RpColumn;

/* An array of n columns, sorted by table and then by column number. */
typedef struct RpColumns
{
	const RpColumn *columns;
	uint64 n;
} RpColumns;

/*
 * Read the columns of the relations that a command has touched, and of all relations in the schemas
 * that it has touched. *before gets the columns as they were before the command, and *now gets the
 * present columns. Both results include changes that other transactions committed while the command
 * waited for its locks. Call rp_catalog_open() first.
 */
void rp_columns_read(const RpTableCommand *command, RpColumns *before, RpColumns *now);

/*
 * Push a fresh snapshot that sees only those commands of the current transaction whose command id
 * is less than `before`. The caller must pop the snapshot.
 */
void rp_columns_snapshot_push(CommandId before);
/* Return the numbers of the columns that could be NULL before that command of this transaction. */
List *rp_columns_nullable(Oid relation, CommandId before);
/* Return the OIDs of the CHECK constraints that a table had before that command. */
List *rp_table_checks(Oid relation, CommandId before);
/* Return whether a table was outside of the partition tree of `parent` before this transaction. */
bool rp_was_outside_of_tree(Oid table, Oid parent);

/* Return the columns of one table, and remove them from a list, with those of earlier tables. */
RpColumns rp_columns_take(RpColumns *list, Oid relation);
/* Return the numbers of the key's columns; NULL if there is no key, or one of them is generated. */
Bitmapset *rp_columns_key(const RpColumns *table);
/*
 * Return whether a table had a key before a command, and the key still consists of the same
 * columns. before and now hold the columns of that one table. A key with a generated column does
 * not count.
 */
bool rp_columns_keep_key(const RpColumns *before, const RpColumns *now);

#endif /* RP_SCHEMA_LATE_ROWS_COLUMNS_H */
