/*
 * p2p_columns.h
 *	  The rule of the conflict handler by_column: which version of a key gives which column.
 *
 * For each column, the latest write that has changed it wins. But the value is taken from a sibling
 * that has seen this write, and not from the write itself. The sibling's node may have given up
 * that value for good reasons: a delete, or a merged row that violated a constraint. A write that
 * has seen all others must be the row as it is, because its own node does not merge it.
 *
 * A version is "open" if some of the siblings with a row have seen it, and others have not. Only
 * open versions matter, because each sibling has the effect of all other ones in its row.
 *
 * So the set must have all open versions, even if they are covered or stable. It has them if a
 * version is dropped only when all versions that have not seen it are stable, too. Any later
 * version then covers these, and all siblings have seen the dropped one.
 */
#ifndef P2P_COLUMNS_H
#define P2P_COLUMNS_H

#include "p2p_body.h"
#include "p2p_keyset.h"

/* A set of columns, which are numbered from 0. Column c is bit c % 8 of bytes[c / 8]. */
typedef struct P2pColumnBits
{
	const uint8_t *bytes;
	uint32_t length;
} P2pColumnBits;

/* A callback that returns the columns which an insert or update has changed. */
typedef P2pColumnBits (*P2pChangedBy)(const P2pKeyVersion *version);

/* The siblings of a key set as p2p_keyset_siblings() returns them. The last one is no delete. */
typedef struct P2pSiblings
{
	const P2pKeyVersion *const *versions;
	uint32_t count;
} P2pSiblings;

/*
 * Set sources[c] to the sibling whose row has the value of column c, for each c below ncolumns.
 * That is the greatest sibling with a row that has seen the greatest open change of the column. If
 * there is no such change, it is the winner. Versions of a lesser handler epoch do not count.
 * ncolumns is at most P2P_MAX_COLUMNS.
 */
void p2p_columns_choose(const P2pKeySet *set, P2pSiblings siblings, P2pChangedBy changed_by,
						const P2pKeyVersion **sources, uint32_t ncolumns);

#endif /* P2P_COLUMNS_H */
