/*
 * table_files.h
 *	  Empties a table whose rows the same transaction stores again.
 */
#ifndef RP_SERVER_TABLE_FILES_H
#define RP_SERVER_TABLE_FILES_H

#include "postgres.h"

/*
 * Lock a permanent table exclusively, and empty it like TRUNCATE. This checks no privilege and no
 * foreign key, and fires no trigger. It runs code of the table's indexes.
 */
void rp_table_files_renew(Oid table);

#endif /* RP_SERVER_TABLE_FILES_H */
