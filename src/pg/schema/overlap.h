/*
 * overlap.h
 *	  Concurrent schema changes of the same object: neither origin had applied the other's change.
 */
#ifndef RP_SCHEMA_OVERLAP_H
#define RP_SCHEMA_OVERLAP_H

#include "postgres.h"

#include "nodes/pg_list.h"

#include "rows/transaction.h"
#include "schema/line.h"

/* How to run a command, given the other schema changes of the same object that have run here. */
typedef struct RpOverlap
{
	bool overruled; /* skip the command, because it has run already or its object was dropped */
	/* RpSchemaLine *: commands that take precedence, and so must run again afterwards */
	List *later;
} RpOverlap;

/*
 * A schema change in the local replp2p.schema_log, with its version. The command was either applied
 * or set aside.
 */
typedef struct RpOtherCommand
{
	RpSchemaLine line; /* only its key is set, until rp_schema_line_load() */
	RpSlotVersion version;
	bool is_paired; /* with an earlier command than the one that arrives (twins.c) */
} RpOtherCommand;

/*
 * Run a query on replp2p.schema_log, and return the commands that it finds as a list of
 * RpOtherCommand *. Commands whose version is no longer known are omitted. The query must return
 * the columns author_id, author_epoch, xid, number and xmin.
 */
List *rp_overlap_read(RpNode *node, RpStatement *query, const RpArg *args, int nargs);

/*
 * Let a GRANT or REVOKE that has arrived leave out the tables whose DROP txn had not seen, and then
 * the other dropped relations, too. Sets line->left_out, and stores it for later attempts. Does
 * nothing for other commands, or if no table was dropped.
 */
void rp_overlap_leave_out(RpApplyTransaction *txn, RpSchemaLine *line);

/*
 * Decide how to run the command in `line`, given the concurrent schema changes of the same object
 * or column. A change is concurrent if it is applied here, but txn had not seen it. Raises an ERROR
 * if the result would depend on the order of the commands.
 * Before that ERROR, it can lower line->stamp for later attempts.
 */
RpOverlap rp_overlap_find(RpApplyTransaction *txn, RpSchemaLine *line);

/*
 * After a GRANT or REVOKE has run, limit the commands in overlap->later to its objects
 * (ObjectAddress *). Their other objects can have been changed or dropped since. Does nothing for
 * other commands.
 */
void rp_overlap_narrow(const RpSchemaLine *line, const List *objects, const RpOverlap *overlap);

/*
 * Run the commands in overlap->later again, because they take precedence. Call this after running
 * the command for which rp_overlap_find() or rp_passed_find() returned *overlap.
 */
void rp_overlap_resolve(const RpSchemaLine *line, const RpOverlap *overlap);

/*
 * After a GRANT has run, revoke what a concurrent DROP OWNED revokes on the nodes where it comes
 * second. objects (ObjectAddress *) are those of the GRANT. Does nothing for other commands.
 */
void rp_overlap_revoke(RpApplyTransaction *txn, const RpSchemaLine *line, const List *objects);

/*
 * Delete old rows of replp2p.schema_log whose commands every node has applied. The apply worker
 * calls this between transactions.
 */
void rp_overlap_upkeep(RpNode *node);

/* How many of the latest commands stay in schema_log when every node has applied them. */
#ifdef RP_CRASH_POINTS
#define RP_KEPT_COMMANDS 50
#else
#define RP_KEPT_COMMANDS 1000
#endif

#endif /* RP_SCHEMA_OVERLAP_H */
