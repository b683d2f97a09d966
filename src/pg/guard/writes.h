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
 * Refuse COPY FROM, TRUNCATE or a schema change if its effects could not be replicated. Otherwise
 * run the command. This is a step of the ProcessUtility hook.
 */
void rp_write_guard_utility(RpUtilityCall *call);

/*
 * Refuse an ordinary role's trigger on one of our tables, because it would fire as a superuser.
 * This is a step of the ProcessUtility hook, too.
 */
void rp_trigger_guard_utility(RpUtilityCall *call);

/*
 * Raise an ERROR if the writes of a statement could not be replicated. Call this after
 * ExecutorStart().
 */
void rp_write_guard_started(QueryDesc *query, int eflags);

/* Before a commit, raise an ERROR if the transaction has written what this node must refuse. */
void rp_write_guard_xact_event(XactEvent event);

#endif /* RP_GUARD_WRITES_H */
