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

/* Limit of the rows that one call can reach. */
#define P2P_UNIQUE_MAX_ROWS 1024

/* A live row, by a handle that the caller chooses; 0 = none. */
typedef uint64_t P2pUniqueRow;

typedef struct P2pUniqueTable
{
	void *arg;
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
	/* Return the present verdict, including changes by set_kept. A new row counts as not kept. */
	bool (*is_kept)(void *arg, P2pUniqueRow row);
	/*
	 * Find the other live rows, kept or displaced, that conflict with a row in any unique index.
	 * Writes each of them once, at most max. Returns their number, which can be greater than max.
	 */
	uint32_t (*neighbours)(void *arg, P2pUniqueRow row, P2pUniqueRow *out, uint32_t max);
	/* Note a verdict. The caller carries it out afterwards: first removes, then restores rows. */
	void (*set_kept)(void *arg, P2pUniqueRow row, bool kept);
} P2pUniqueTable;

/*
 * Judge rows again, and all rows whose verdict depends on theirs.
 *
 * rows: the rows that were added or changed, and the rows that conflicted with the old or new
 * values of a row that was changed or removed. They may be in any order and occur twice. Calls
 * set_kept once for each row whose verdict changes, the greatest first.
 *
 * Returns P2P_TOO_LARGE if it reaches more than P2P_UNIQUE_MAX_ROWS rows. Some verdicts may have
 * been noted then, so the caller must roll back.
 */
P2pStatus p2p_unique_judge(const P2pUniqueTable *table, const P2pUniqueRow *rows, uint32_t n);

#endif /* P2P_UNIQUE_H */
