/*
 * scan.h
 *	  The scan of a shell: merges the rows of a holder with the changes of this transaction.
 */
#ifndef RP_PLACEMENT_SCAN_H
#define RP_PLACEMENT_SCAN_H

#include "postgres.h"

#include "nodes/extensible.h"

/* What the planner has decided about a scan. */
typedef struct RpScanPlan
{
	List *columns;   /* numbers of the columns to fetch */
	bool is_written; /* the statement changes or locks the rows */
	bool keeps_rows; /* the executor may look up the rows by ctid */
	bool is_alone;   /* rp_reads_once() */

	/* Which rows: the current row of a cursor, the row with a key, or the result of a query. */
	CurrentOfExpr *current_of;
	List *key; /* an expression for each key column */

	char *conditions; /* texts for the query; each may be empty */
	char *leakproof;  /* the conditions that cannot raise an error */
	char *order;
	bool order_computes; /* the order has expressions that are not plain columns */
	bool is_complete;    /* the scan has no other conditions */
	int limit;           /* maximum number of rows that are read; 0: not known */
	int first_rows;      /* estimated number of rows that are read; 0: all */
	List *params;        /* deparse.h */
	List *collations;
	List *sort_keys; /* expressions */
	List *sorts;     /* for each: OIDs of operator and collation, and whether NULLs are first */
} RpScanPlan;

void rp_scan_install(void);
/* Make a plan node a scan of a shell. */
void rp_scan_plan_store(CustomScan *scan, const RpScanPlan *plan);

#endif /* RP_PLACEMENT_SCAN_H */
