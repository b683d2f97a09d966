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
	List *relations;  /* Oids of the relations and schemas it touched */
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
	bool is_table; /* false: only the relation's row type matters */
	char schema[NAMEDATALEN];
	char table[NAMEDATALEN];
	int number;
	char name[NAMEDATALEN];
	RpColumnType type;
	Oid collation;
	bool required; /* NOT NULL */
	int key;       /* position in the table's key, from 1; 0: not a key column */
	char *value;   /* in rows older than the column, as an array of one element */
	bool computed; /* generated: other nodes do not send it */
	Oid file;      /* the table's file; the next field is the table's owner */
	char owner[NAMEDATALEN];
} RpColumn;

/* Sorted by table and number. */
typedef struct RpColumns
{
	const RpColumn *columns;
	uint64 n;
} RpColumns;

/*
 * Read the columns of the relations and schemas that a command has touched, as they were before the
 * command and as they are now. Both results include changes that other transactions committed while
 * the command waited for its locks. Needs an open catalog.
 */
void rp_columns_read(const RpTableCommand *command, RpColumns *before, RpColumns *now);
/* Push a fresh snapshot that does not see this transaction's commands from `before` on. */
void rp_columns_snapshot_push(CommandId before);
/* Given the columns of one table, return whether it had a key and that key is unchanged. */
bool rp_columns_keep_key(const RpColumns *before, const RpColumns *now);

#endif /* RP_SCHEMA_COLUMNS_H */
