/*
 * scan.h
 *	  The scan of a shell: the rows of a holder, and in their place those of this transaction.
 */
#ifndef RP_PLACEMENT_SCAN_H
#define RP_PLACEMENT_SCAN_H

#include "postgres.h"

#include "nodes/extensible.h"

/* What the planner has decided about a scan. */
typedef struct RpScanPlan
{
	List *columns;   /* the numbers of those that are fetched */
	bool is_written; /* the statement changes or locks the rows */
	bool keeps_rows; /* it may ask for them by their ctid */
	bool is_alone;   /* rp_reads_once() */

	/* Which rows: the one of a cursor, the one of a key, or those of a query. */
	CurrentOfExpr *current_of;
	List *key; /* an expression for each of its columns */

	char *conditions; /* texts for the query; each may be empty */
	char *leakproof;  /* those of the conditions that fail for no row */
	char *order;
	bool order_computes; /* it has more than columns */
	bool is_complete;    /* the scan has no other conditions */
	int limit;           /* no more rows are read; 0: not known */
	int first_rows;      /* probably no more are; 0: all */
	List *params;        /* deparse.h */
	List *collations;
	List *sort_keys; /* expressions */
	List *sorts;     /* for each: OIDs of operator and collation, and whether NULLs are first */
} RpScanPlan;

void rp_scan_install(void);
/* Make a plan node a scan of a shell. */
void rp_scan_plan_store(CustomScan *scan, const RpScanPlan *plan);

#endif /* RP_PLACEMENT_SCAN_H */
