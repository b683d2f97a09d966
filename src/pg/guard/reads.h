/*
 * reads.h
 *	  Keeps code of users in a worker from reading rows that are incomplete.
 */
#ifndef RP_GUARD_READS_H
#define RP_GUARD_READS_H

#include "postgres.h"

#include "catalog/objectaccess.h"
#include "executor/execdesc.h"

/* ERROR if a statement would do that. Called after the executor has started. */
void rp_read_guard_started(const QueryDesc *query);

/*
 * Object access hook: while rows are incomplete, ERROR if an expression of a command calls a
 * built-in function that runs a query. That query would pass for one of the server.
 */
void rp_read_guard_access(ObjectAccessType access, Oid class_id, Oid function, int sub_id,
						  void *arg);

#endif /* RP_GUARD_READS_H */
