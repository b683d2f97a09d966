/*
 * overlap.h
 *	  Two schema changes of the same object that did not see each other.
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
 * Return the commands that a query finds, RpOtherCommand *, as far as their versions are known. It
 * returns author_id, author_epoch, xid, number, and xmin of schema_log.
 */
List *rp_overlap_read(RpNode *node, RpStatement *query, const RpArg *args, int nargs);
/*
 * Find the schema changes that are applied here, touch the same object or column, and were not seen
 * by this transaction. ERROR if there is one with which the result would depend on the order.
 */
RpOverlap rp_overlap_find(RpApplyTransaction *txn, const RpSchemaLine *line);
/* After the command: run those again that count over it. */
void rp_overlap_resolve(const RpOverlap *overlap);
/*
 * Forget old commands that every node has applied. The apply worker calls this between
 * transactions.
 */
void rp_overlap_upkeep(RpNode *node);

#endif /* RP_SCHEMA_OVERLAP_H */
