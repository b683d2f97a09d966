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

typedef struct RpOverlap
{
	bool overruled; /* the command must not run: see overlap.c */
	List *later;    /* commands that must run once more after it: RpSchemaLine * */
} RpOverlap;

/* A command that was applied here, or was set aside. */
typedef struct RpOtherCommand
{
	RpSchemaLine line; /* only author and numbers, until it is loaded */
	RpSlotVersion version;
} RpOtherCommand;

/*
 * Return the commands that a query finds, as a list of RpOtherCommand *. Commands whose version is
 * no longer known are omitted. The query must return author_id, author_epoch, xid, number, and xmin
 * of schema_log.
 */
List *rp_overlap_read(RpNode *node, RpStatement *query, const RpArg *args, int nargs);
/*
 * Find the schema changes that are applied here, touch the same object or column, and were not seen
 * by this transaction. ERROR if the result would depend on the order of one of them and the command
 * in line.
 */
RpOverlap rp_overlap_find(RpApplyTransaction *txn, const RpSchemaLine *line);
/* After the command: run the commands in overlap->later again, because they take precedence. */
void rp_overlap_resolve(const RpOverlap *overlap);
/*
 * Forget old commands that every node has applied. The apply worker calls this between
 * transactions.
 */
void rp_overlap_upkeep(RpNode *node);

#endif /* RP_SCHEMA_OVERLAP_H */
