/*
 * statement.h
 *	  What happens for shells when a statement or a transaction begins and ends.
 */
#ifndef RP_PLACEMENT_STATEMENT_H
#define RP_PLACEMENT_STATEMENT_H

#include "postgres.h"

#include "access/xact.h"
#include "executor/execdesc.h"
#include "nodes/execnodes.h"
#include "nodes/pathnodes.h"

#include "placement/request.h"
#include "support/utility_call.h"

/*
 * Return whether `root` is the top level of a query and has only one table. A scan of that table
 * then runs only once.
 */
bool rp_reads_once(const PlannerInfo *root);
/*
 * Record that the statement of `estate` scans the shell rel. Call this during executor startup.
 * is_written says whether the statement changes or locks the rows. For a cursor, this also takes
 * the snapshot on a holder at once.
 */
void rp_statement_scan_note(EState *estate, Relation rel, bool is_written);
/*
 * Return the snapshots on holders (RpView) in which a statement's scans of shells must read.
 * reads_once is the result of rp_reads_once() for the scan. Returns NULL if the statement needs no
 * view because it sends only one request.
 */
RpView *rp_statement_view(EState *estate, bool reads_once);
/* Return RpRequest.reader for a scan. NULL for a cursor, which was checked when it was opened. */
const PlannedStmt *rp_statement_reader(EState *estate);
/*
 * Wait until a shell whose rows have just been copied (rp_shell_is_filled()) has become a replica.
 * Returns at once for any other table. The caller holds a write lock on the table. ERROR with
 * SQLSTATE 40001 if the wait takes too long, or blocks another process.
 */
void rp_replica_await(Oid relid);

/*
 * Make sure that a statement that may write to a shell does not run with command id 0, which is
 * reserved for rows from holders (overlay.c). Call this before ExecutorStart().
 */
void rp_shell_statement_starts(QueryDesc *query, int eflags);
/*
 * Prepare the shells that a statement writes to (access.h). ERROR if the statement would read a
 * replica that is newer than its snapshot. Call this after ExecutorStart().
 */
void rp_shell_statement_started(QueryDesc *query, int eflags);
/*
 * Call `finish`, which runs ExecutorFinish(). Before and after it, check the keys that the
 * statement has written to shells for duplicates on the holders.
 */
void rp_shell_statement_finish(QueryDesc *query, void (*finish)(QueryDesc *query));
/*
 * Call `end`, which runs ExecutorEnd(). Also end the statement's accesses to shells, and release
 * its snapshots and cursors on holders.
 */
void rp_shell_statement_end(QueryDesc *query, void (*end)(QueryDesc *query));

/* Steps for TRUNCATE and COPY FROM: run the command with the extra work that shells need. */
void rp_shell_truncate_utility(RpUtilityCall *call);
void rp_shell_copy_from_utility(RpUtilityCall *call);
/* Step for VACUUM and ANALYZE: calls rp_statistics_expire() afterwards. */
void rp_shell_vacuum_utility(RpUtilityCall *call);
/* The step for a transaction statement: calls rp_order_prepared() before COMMIT PREPARED. */
void rp_shell_transaction_utility(RpUtilityCall *call);

/*
 * Handle a transaction event for shells. Before a commit or PREPARE, finish the deferred checks and
 * remove the transaction's rows from all shells. When the transaction has ended, reset this
 * backend's state.
 */
void rp_shell_xact_event(XactEvent event);

#endif /* RP_PLACEMENT_STATEMENT_H */
