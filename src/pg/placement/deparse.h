/*
 * deparse.h
 *	  Writes expressions as SQL that is unambiguous for a holder.
 */
#ifndef RP_PLACEMENT_DEPARSE_H
#define RP_PLACEMENT_DEPARSE_H

#include "postgres.h"

#include "lib/stringinfo.h"
#include "nodes/execnodes.h"
#include "nodes/pathnodes.h"

#include "placement/request.h"

/* State that is shared by all expressions of one query. */
typedef struct RpDeparse
{
	Index varno; /* of the shell */
	Oid relid;
	List *params;     /* expressions that are computed here, and sent as $1, $2 ... */
	List *collations; /* OIDs of the collations that affect the result */
} RpDeparse;

/* Return the text of an expression, or NULL if a holder must not or cannot compute it. */
char *rp_deparse(RpDeparse *deparse, Expr *expression);
/*
 * Like rp_deparse(), for a condition. An operand without columns is computed here, as for an index
 * scan.
 */
char *rp_deparse_condition(RpDeparse *deparse, Expr *condition);
/*
 * Like rp_deparse(), for a value that is compared under a collation. by_order: the value is sorted,
 * and not only tested for equality.
 */
char *rp_deparse_compared(RpDeparse *deparse, Expr *expression, Oid collation, bool by_order);
/* Return whether an expression has the same value for all rows of the shell in a scan. */
bool rp_is_scan_constant(const RpDeparse *deparse, Node *expression);

/*
 * Put a query into a request, with the values of its parameters (ExprState) and its collations.
 * Returns false if they are too long for a request.
 */
bool rp_request_query(RpRequest *request, const char *text, List *params, ExprContext *context,
					  const List *collations);

#endif /* RP_PLACEMENT_DEPARSE_H */
