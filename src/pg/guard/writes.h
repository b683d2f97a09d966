/*
 * writes.h
 *	  Refuses writes to replicated tables that other nodes would not get.
 */
#ifndef RP_GUARD_WRITES_H
#define RP_GUARD_WRITES_H

#include "postgres.h"

#include "executor/execdesc.h"

#include "support/utility_call.h"

/* ERROR if this database has left its group by rejoin(), and has not joined again yet. */
void rp_rejoin_ended_required(void);
/* ERROR if a table or sequence belongs to the extension, and the current user is no superuser. */
void rp_own_table_check(Oid relid);

/* Refuse COPY FROM, TRUNCATE and schema changes that could not be replicated. */
void rp_write_guard_utility(RpUtilityCall *call);

/* After ExecutorStart: refuse a statement whose writes could not be replicated. */
void rp_write_guard_started(QueryDesc *query, int eflags);

#endif /* RP_GUARD_WRITES_H */
