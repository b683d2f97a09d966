/*
 * table_as.h
 *	  CREATE TABLE AS, written as a plain CREATE TABLE.
 */
#ifndef RP_SCHEMA_SEND_TABLE_AS_H
#define RP_SCHEMA_SEND_TABLE_AS_H

#include "postgres.h"

#include "nodes/parsenodes.h"

/* Return the schema of the new table; InvalidOid if it is temporary, or if none will be created. */
Oid rp_table_as_schema(const CreateTableAsStmt *create);
/*
 * After the command, ERROR unless the first relation that it has created is in the schema that
 * rp_table_as_schema() has returned. A function in the query can change search_path.
 */
void rp_table_as_check(Oid schema, const List *relations);

/*
 * Return the text of a plain CREATE TABLE that creates the table of a CREATE TABLE AS, without its
 * rows. Raises an ERROR if other nodes could not create the table.
 */
char *rp_table_as_command(const CreateTableAsStmt *create);

#endif /* RP_SCHEMA_SEND_TABLE_AS_H */
