/*
 * p2p_unique.h
 *	  Second unique keys and exclusion constraints: which rows stay in the table, and which are
 *	  displaced.
 *
 * The input is the set of live rows: the winner of every primary key. Go through them in descending
 * order of version. Keep a row unless it conflicts, in any constraint, with a row that is already
 * kept. Conflicts need not be transitive. All other rows are displaced. The result depends only on
 * the set of rows. This file computes it incrementally: after a row was added, changed or removed,
 * it checks only the rows whose verdict may have changed.
 */
#ifndef P2P_UNIQUE_H
#define P2P_UNIQUE_H

#include "p2p_types.h"

/* Maximum number of rows that one call of p2p_unique_judge() can examine. */
#define P2P_UNIQUE_MAX_ROWS 1024

/*
 * A handle for a live row, that is, for the winning version of a primary key. The caller chooses
 * the values. 0 means no row.
 */
typedef uint64_t P2pUniqueRow;

/*
 * The callbacks through which p2p_unique_judge() examines a table. The verdict on a row says
 * whether the row is kept in the table or displaced.
 */
typedef struct P2pUniqueTable
{
	void *arg; /* passed to each callback */
	/*
	 * Compare two rows by version: < 0, 0, > 0. The result is 0 only for the same row. Rows of one
	 * transaction differ by their step. Ancient rows never conflict, so anything fixed can order
	 * them, such as the handle.
	 *
	 * The order of two rows that conflict must never change. So a row that has displaced another
	 * row keeps its exact version as long as they conflict, even when that version is stable. If it
	 * became ancient, it would lose to the row that it had displaced, and not at the same time on
	 * all nodes.
	 */
	int (*compare)(void *arg, P2pUniqueRow a, P2pUniqueRow b);
	/*
	 * Return whether the row is kept at present, including changes by set_kept. A new row counts as
	 * not kept.
	 */
	bool (*is_kept)(void *arg, P2pUniqueRow row);
	/*
	 * Find the other live rows, kept or displaced, that conflict with `row` in any unique index.
	 * Store each of them once in out, up to max. Return their number, which can be greater than
	 * max.
	 */
	uint32_t (*neighbours)(void *arg, P2pUniqueRow row, P2pUniqueRow *out, uint32_t max);
	/*
	 * Record whether the row is to be kept or displaced. The caller changes the table afterwards.
	 * It first removes the displaced rows, and then restores the kept rows.
	 */
	void (*set_kept)(void *arg, P2pUniqueRow row, bool kept);
} P2pUniqueTable;

/*
 * Decide, after a change, which rows stay in the table and which are displaced because of a unique
 * or exclusion constraint. This examines the n given rows, and all rows whose verdict depends on
 * them.
 *
 * `rows` must contain the rows that were added or changed. It must also contain the rows that
 * conflicted with the old or new values of a changed or removed row. Order and duplicates do not
 * matter. table->set_kept is called once for each row whose verdict changes, the greatest version
 * first.
 *
 * Returns P2P_TOO_LARGE if more than P2P_UNIQUE_MAX_ROWS rows are involved. Some verdicts may
 * already be recorded then, so the caller must roll back.
 */
P2pStatus p2p_unique_judge(const P2pUniqueTable *table, const P2pUniqueRow *rows, uint32_t n);

#endif /* P2P_UNIQUE_H */
