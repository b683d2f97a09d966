/*
 * reached_tables.h
 *	  The tables that a command locks because they depend on what it drops or converts.
 */
#ifndef RP_SCHEMA_SEND_REACHED_TABLES_H
#define RP_SCHEMA_SEND_REACHED_TABLES_H

#include "postgres.h"

#include "nodes/parsenodes.h"

/*
 * Both return OIDs of relations, before the command runs. The first one leaves out objects that the
 * current role does not own. The caller of the second one has checked the owner of the table.
 */
List *rp_tables_reached_by_drop(const DropStmt *drop);
List *rp_tables_reached_by_alter(const AlterTableStmt *alter, Oid table);

#endif /* RP_SCHEMA_SEND_REACHED_TABLES_H */
