/*
 * table_as.h
 *	  CREATE TABLE AS, written as a plain CREATE TABLE.
 */
#ifndef RP_SCHEMA_TABLE_AS_H
#define RP_SCHEMA_TABLE_AS_H

#include "postgres.h"

#include "nodes/parsenodes.h"

/* Return whether the statement is going to create a table that is not temporary. */
bool rp_table_as_is_lasting(const CreateTableAsStmt *create);

/*
 * Return the text of a plain CREATE TABLE that creates the table of a CREATE TABLE AS, without its
 * rows. Raises an ERROR if other nodes could not create the table.
 */
char *rp_table_as_command(const CreateTableAsStmt *create);

#endif /* RP_SCHEMA_TABLE_AS_H */
