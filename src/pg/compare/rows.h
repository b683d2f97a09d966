/*
 * rows.h
 *	  Finds the rows of a table that differ from those of another member, and copies them from
 *	  there.
 *
 * If the other member fails, these functions return NULL, false or RP_SENT_INVALID, and
 * RpOther.error says why.
 */
#ifndef RP_COMPARE_ROWS_H
#define RP_COMPARE_ROWS_H

#include "postgres.h"

#include "compare/differences.h"
#include "rows/relation.h"

/*
 * A key whose rows differ, and the places where the two nodes have them. 0: no row. In a table
 * without a key, there is one entry for each row that one of the nodes lacks.
 */
typedef struct RpDifference
{
	uint8 key[P2P_COMPARE_KEY_SIZE];
	uint64 here;
	uint64 there;
	P2pFetched fetched; /* the result for this key in the last answer */
} RpDifference;

/*
 * Return the keys of these ranges whose rows differ, or are displaced on one of the two nodes only,
 * in CurrentMemoryContext. covers: as for rp_comparison_list().
 */
RpDifference *rp_differences_find(RpComparison *comparison, RpOther *other, const uint8 *ranges,
								  const P2pVector *covers, uint32 *n);

/* Rows that the other member has sent. */
typedef struct RpSentRows
{
	const RpComparison *comparison;
	RpOther *other;
	P2pVector shown; /* vector of the snapshot in which the member has read the rows */
	uint64 bytes;
	List *displaced;  /* char *, of the keys with P2P_FETCHED_DISPLACED: see displaced_copy.h */
	List *displacing; /* char *, with the versions of rows that displace others */
	P2pBodyReader reader;
	P2pItem item;
} RpSentRows;

/*
 * Request the other member's rows of these keys, and set `fetched` of each. Only the rows with
 * P2P_FETCHED_ROW are sent, in the order of `differences`.
 */
RpSentRows *rp_rows_request(RpComparison *comparison, RpOther *other, const P2pVector *covers,
							RpDifference *differences, uint32 n);
/*
 * Lock the table, and return the mapping from the received columns to the local columns. ERROR if
 * the two definitions of the table differ.
 */
RpRelationMap *rp_rows_map(RpSentRows *sent, LOCKMODE lock);

typedef enum RpSentRow
{
	RP_SENT_STORED,
	RP_SENT_REFUSED, /* another row here has one of its unique values; nothing is stored */
	RP_SENT_INVALID
} RpSentRow;

/* Read the next row. With store, also insert it; the caller has become the table's owner. */
RpSentRow rp_rows_next(RpSentRows *sent, const RpDifference *difference, RpOpenRelation *open,
					   RpRowHasher *hasher, bool store);

#endif /* RP_COMPARE_ROWS_H */
