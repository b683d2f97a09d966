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
 * Return whether a scan on this level of a query is read once, and is the only table of the query.
 */
bool rp_reads_once(const PlannerInfo *root);
/* Note a scan of a shell while a statement is being started. is_written: see RpScanPlan. */
void rp_statement_scans(EState *estate, Relation rel, bool is_written);
/* Return the view for the requests of such a scan; NULL if the statement sends only one. */
RpView *rp_statement_view(EState *estate, bool reads_once);
/*
 * If a shell has been filled, wait until it has become a replica. The caller holds a write lock on
 * the table. ERROR with SQLSTATE 40001 if that takes too long.
 */
void rp_replica_await(Oid relid);

/* Before and after ExecutorStart: prepare the shells that a statement writes. */
void rp_shell_statement_starts(QueryDesc *query, int eflags);
void rp_shell_statement_started(QueryDesc *query, int eflags);
/* Call ExecutorFinish, and check the keys that the statement has written to shells. */
void rp_shell_statement_finish(QueryDesc *query, void (*finish)(QueryDesc *query));
/* Call ExecutorEnd, and release what the statement has used for shells. */
void rp_shell_statement_end(QueryDesc *query, void (*end)(QueryDesc *query));

/* Let the COPY command, TRUNCATE and other utility statements work on shells. */
void rp_shell_utility(RpUtilityCall *call);

/* Before a commit, remove the rows from the shells. At the end, forget them. */
void rp_shell_xact_event(XactEvent event);

#endif /* RP_PLACEMENT_STATEMENT_H */
