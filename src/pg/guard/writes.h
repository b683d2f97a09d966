/*
 * writes.h
 *	  Refuses writes to replicated tables if the writes would not reach other nodes.
 */
#ifndef RP_GUARD_WRITES_H
#define RP_GUARD_WRITES_H

#include "postgres.h"

#include "access/xact.h"
#include "executor/execdesc.h"

#include "support/utility_call.h"

/*
 * Raise an ERROR if relid is a table or sequence of our extension, unless the current user is a
 * superuser.
 */
void rp_own_table_check(Oid relid);

/*
 * Step for every utility statement: refuse it if code that runs for another node must not run such
 * a command.
 */
void rp_write_guard_utility(RpUtilityCall *call);
/* Steps for COPY FROM and TRUNCATE: refuse the command if its effects could not be replicated. */
void rp_write_guard_copy_utility(RpUtilityCall *call);
void rp_write_guard_truncate_utility(RpUtilityCall *call);

/*
 * Step for CREATE TRIGGER: refuse an ordinary role's trigger on one of our tables, because it would
 * fire as a superuser.
 */
void rp_trigger_guard_utility(RpUtilityCall *call);

/*
 * Raise an ERROR if the writes of a statement could not be replicated. Call this after
 * ExecutorStart().
 */
void rp_write_guard_started(QueryDesc *query, int eflags);

/* Return the OIDs of all tables that a TRUNCATE empties. Takes no lock. */
List *rp_truncated_tables(const TruncateStmt *truncate);
/* Return the tables that this transaction has locked for writing, except system catalogs. */
List *rp_written_tables(void);

/* Before a commit: return whether a client's transaction could write to replicated tables. */
bool rp_writes_reach_group(void);

/* Before a commit, raise an ERROR if the transaction has written what this node must refuse. */
void rp_write_guard_xact_event(XactEvent event);

#endif /* RP_GUARD_WRITES_H */
