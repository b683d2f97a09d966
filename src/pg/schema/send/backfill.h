/*
 * backfill.h
 *	  Closes the tables whose rows a migration updates or deletes.
 */
#ifndef RP_SCHEMA_SEND_BACKFILL_H
#define RP_SCHEMA_SEND_BACKFILL_H

#include "postgres.h"

#include "access/xact.h"
#include "executor/execdesc.h"

#include "schema/send/outgoing.h"

/* After a command was sent: remember the columns that it has added. */
void rp_backfill_expect(const RpOutgoing *command);

/*
 * Before the server starts a query: close its tables if it belongs to a migration. In READ
 * COMMITTED, the query then gets a new snapshot, which has the rows that have arrived meanwhile.
 */
void rp_backfill_starts(QueryDesc *query, int eflags);
/* After the query has run. */
void rp_backfill_ran(QueryDesc *query);
/* Before TRUNCATE or LOCK TABLE, while these close tables (RangeVar *) only in a migration. */
void rp_backfill_locks(const List *names);

/*
 * Before an ALTER TABLE that has closed its table: ERROR (object_not_in_prerequisite_state) if it
 * drops a column, and late rows could still empty a column that this session has filled. Otherwise
 * such a command closes the table strictly, and can raise the errors of rp_tables_drain().
 */
void rp_backfill_check(RpNode *node, Oid table, const AlterTableStmt *alter);

/* Before a commit, while the tables are still closed. */
void rp_backfill_before_commit(void);
void rp_backfill_xact_event(XactEvent event);

#endif /* RP_SCHEMA_SEND_BACKFILL_H */
