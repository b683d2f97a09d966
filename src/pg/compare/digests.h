/*
 * digests.h
 *	  Finds the small tables that are equal on other members, many tables in one round trip.
 */
#ifndef RP_COMPARE_DIGESTS_H
#define RP_COMPARE_DIGESTS_H

#include "postgres.h"

#include "compare/differences.h"
#include "compare/verify_progress.h"

/* A table that verify() has to compare. */
typedef struct RpPendingTable
{
	Oid relid;
	List *holders; /* RpOther: the members that have its rows */
	List *others;  /* those of them on which it is not known to be equal */
	bool is_read;  /* the fields below are set */
	int64 rows;    /* on this node */
	uint64 digest; /* on this node */
} RpPendingTable;

/*
 * Compare the digests of at most P2P_COMPARE_MAX_TABLES `tables` (RpPendingTable) with those of
 * `others` (RpOther) that have a session. Remove from each table the members on which it is equal.
 * `model` has the fields node and renews. `progress` may be NULL.
 */
void rp_digests_compare(const RpComparison *model, RpVerification *progress, const List *tables,
						const List *others);

/* Answer another member's request P2P_COMPARE_DIGESTS. */
void rp_serve_digests(RpNode *node, const P2pCompare *compare, StringInfo reply);

#endif /* RP_COMPARE_DIGESTS_H */
