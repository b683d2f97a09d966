/*
 * columns.h
 *	  The columns of tables, as they are now or were before a command.
 */
#ifndef RP_SCHEMA_COLUMNS_H
#define RP_SCHEMA_COLUMNS_H

#include "postgres.h"

#include "datatype/timestamp.h"
#include "nodes/pg_list.h"

/* A command that has been run, or is running. */
typedef struct RpTableCommand
{
	const Node *statement;
	Oid role;
	Datum settings;   /* of the session that ran it first, as in RpCircumstances */
	CommandId before; /* the transaction's command id when it began */
	List *relations;  /* that it has touched, Oid; likewise schemas */
	List *schemas;
	TimestampTz began_at; /* now() of the command */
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
	bool is_table; /* false: only the type of its rows counts */
	char schema[NAMEDATALEN];
	char table[NAMEDATALEN];
	int number;
	char name[NAMEDATALEN];
	RpColumnType type;
	Oid collation;
	bool required; /* NOT NULL */
	int key;       /* its place in the table's key, from 1; 0: not in it */
	char *value;   /* of the rows that existed when it was added, as an array of one */
	bool computed; /* generated: other nodes do not send it */
	Oid file;      /* of the table; likewise the owner */
	char owner[NAMEDATALEN];
} RpColumn;

/* Sorted by table and number. */
typedef struct RpColumns
{
	const RpColumn *columns;
	uint64 n;
} RpColumns;

/*
 * Read the columns of the relations and schemas that a command has touched, before it and now.
 * Changes that others have made while it waited for its locks are in both. Needs an open catalog.
 */
void rp_columns_read(const RpTableCommand *command, RpColumns *before, RpColumns *now);
/* Push a fresh snapshot, in which this transaction's commands from `before` on are missing. */
void rp_columns_snapshot_push(CommandId before);
/* Return whether one table had a key, and has the same one now. */
bool rp_columns_keep_key(const RpColumns *before, const RpColumns *now);

#endif /* RP_SCHEMA_COLUMNS_H */
