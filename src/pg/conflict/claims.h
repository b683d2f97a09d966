/*
 * claims.h
 *	  Displaced rows of a cycle of tables that lack nothing but a parent in that cycle. Call the
 *	  functions that take an open table as its owner.
 */
#ifndef RP_CONFLICT_CLAIMS_H
#define RP_CONFLICT_CLAIMS_H

#include "postgres.h"

#include "conflict/displaced.h"

/* A displaced row and its table. */
typedef struct RpTableRow
{
	Oid relid;
	RpDisplacedRow row;
} RpTableRow;

/* Record whether the displaced row whose values are in open->image is a claim. */
void rp_claim_set(RpOpenRelation *open, const RpDisplacedRow *row, bool is_claim);
/*
 * Look for a greater claim that conflicts with the displaced row in open->image. If there is one,
 * describe it in *by, let the row watch it, and return true.
 */
bool rp_claim_find_greater(RpOpenRelation *open, const RpDisplacedRow *row, RpDisplacer *by);
/*
 * Search the claims from *next on in a list of RpTableRow * for one that can return together with
 * its missing ancestors. Return all of these, the greatest first, or NIL. Advances *next.
 */
List *rp_claims_find_closed(const List *claims, int *next);

#endif /* RP_CONFLICT_CLAIMS_H */
