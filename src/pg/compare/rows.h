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
 * A key whose rows differ between this node and another member. In a table without a key, there is
 * one entry for each row that one of the two nodes lacks.
 */
typedef struct RpDifference
{
	uint8 key[P2P_COMPARE_KEY_SIZE]; /* hash of the key */
	uint64 here;        /* location of the local row (rp_look_place()); 0 if there is no row */
	uint64 there;       /* location of the member's row; 0 if there is no row */
	P2pFetched fetched; /* the member's answer for this key; set by rp_rows_request() */
} RpDifference;

/*
 * Find the keys whose rows differ on the member `other`, or are displaced on only one of the two
 * nodes. Only the hash ranges in the bitmap `ranges` are compared, in snapshots that include the
 * vector `covers`. Returns an array of *n entries in CurrentMemoryContext, or NULL if the member
 * has failed.
 */
RpDifference *rp_differences_find(RpComparison *comparison, RpOther *other, const uint8 *ranges,
								  const P2pVector *covers, uint32 *n);

/* Another member's answer to rp_rows_request(). Read its rows with rp_rows_next(). */
typedef struct RpSentRows
{
	const RpComparison *comparison;
	RpOther *other;
	P2pVector shown; /* vector of the snapshot in which the member has read the rows */
	uint64 bytes;    /* size of the answer */
	/* a row (char *) for rp_displaced_copy(), for each key with P2P_FETCHED_DISPLACED */
	List *displaced;
	List *displacing; /* versions (char *) for rp_displacing_copy() */
	P2pBodyReader reader;
	P2pItem item;
} RpSentRows;

/*
 * Get the rows for the n keys in `differences` from the member `other`, and set the field `fetched`
 * of each entry. The answer has a row only for the entries with P2P_FETCHED_ROW, in the order of
 * the array. Returns NULL if the member has failed.
 */
RpSentRows *rp_rows_request(RpComparison *comparison, RpOther *other, const P2pVector *covers,
							RpDifference *differences, uint32 n);
/*
 * Lock the compared table in mode `lock`, and return the mapping from the columns in `sent` to the
 * local columns. ERROR if the two nodes define the table differently.
 */
RpRelationMap *rp_rows_map(RpSentRows *sent, LOCKMODE lock);

/* The result of rp_rows_next(). */
typedef enum RpSentRow
{
	RP_SENT_STORED,  /* the row was read, and inserted if that was requested */
	RP_SENT_REFUSED, /* not inserted, because a local row has one of its unique values */
	RP_SENT_INVALID  /* the member's answer is invalid; RpOther.error says why */
} RpSentRow;

/*
 * Read the next row from `sent`. `difference` is the entry for which the row was requested. If
 * `store` is set, also insert the row into the table `open`. The caller must then have switched to
 * the table's owner.
 */
RpSentRow rp_rows_next(RpSentRows *sent, const RpDifference *difference, RpOpenRelation *open,
					   RpRowHasher *hasher, bool store);

#endif /* RP_COMPARE_ROWS_H */
