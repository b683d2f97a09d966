/*
 * table_methods.h
 *	  Replaces the functions of a table's access method in this session.
 */
#ifndef RP_SERVER_TABLE_METHODS_H
#define RP_SERVER_TABLE_METHODS_H

#include "postgres.h"

#include "access/tableam.h"
#include "utils/relcache.h"

/* Let an open table use these functions, until its entry is rebuilt. */
void rp_table_methods_set(Relation rel, const TableAmRoutine *methods);
/* The same for a table that is open elsewhere. An invalid entry is rebuilt first. */
void rp_table_methods_renew(Oid relid, const TableAmRoutine *methods);
/*
 * The same while no catalog can be read. An invalid entry is declared valid, so that the server
 * does not rebuild it. Returns false in that case; the caller must invalidate the entry later.
 */
bool rp_table_methods_force(Relation rel, const TableAmRoutine *methods);

#endif /* RP_SERVER_TABLE_METHODS_H */
