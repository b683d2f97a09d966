/*
 * scan.h
 *	  The scan of a shell: merges the rows of a holder with the changes of this transaction.
 */
#ifndef RP_PLACEMENT_SCAN_H
#define RP_PLACEMENT_SCAN_H

#include "postgres.h"

#include "nodes/extensible.h"

/* The planner's decisions about a scan of a shell. */
typedef struct RpScanPlan
{
	List *columns;   /* numbers of the columns to fetch */
	List *layout;    /* rp_shell_layout() when the scan was planned */
	bool is_written; /* the statement changes or locks the rows */
	bool keeps_rows; /* the executor may look up the rows by ctid */
	bool is_alone;   /* the scan runs once, and is the query's only scan: see rp_reads_once() */

	/* The scan returns a cursor's current row, the row with one key, or the result of a query. */
	CurrentOfExpr *current_of;
	List *key; /* an expression for each key column */

	char *conditions; /* WHERE clause of the query for the holder; may be empty */
	/* WHERE clause with only the conditions that cannot raise an error; may be empty */
	char *leakproof;
	char *order;         /* ORDER BY clause of the query; may be empty */
	bool order_computes; /* the order has expressions that are not plain columns */
	bool is_complete;    /* `conditions` contains all conditions of the scan */
	int limit;           /* maximum number of rows that are read; 0 if not known */
	int first_rows;      /* estimated number of rows that are read; 0 means all */
	List *params;        /* expressions that are computed here, and sent as $1, $2 ... */
	List *collations;    /* OIDs of the collations that affect the result */
	List *sort_keys;     /* the expressions by which the rows are sorted */
	List *sorts;         /* for each sort key, its operator, collation and NULLS FIRST flag */
} RpScanPlan;

/* Register the custom scan node for shells. */
void rp_scan_install(void);
/* Store `plan` in a CustomScan node, and set the node's methods so that it scans a shell. */
void rp_scan_plan_store(CustomScan *scan, const RpScanPlan *plan);

#endif /* RP_PLACEMENT_SCAN_H */
