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

/* The state for converting the expressions of one query to SQL for a holder. */
typedef struct RpDeparse
{
	Index varno;      /* range table index of the shell */
	Oid relid;        /* OID of the shell */
	List *params;     /* expressions that are computed here, and sent as $1, $2 ... */
	List *collations; /* OIDs of the collations that affect the result */
} RpDeparse;

/*
 * Return an expression as SQL for a holder, or NULL if a holder must not or cannot compute it. On
 * success, the parameters and collations that the text needs are added to `deparse`.
 */
char *rp_deparse(RpDeparse *deparse, Expr *expression);
/*
 * Like rp_deparse(), but for a WHERE condition. An operand that uses no column of the shell is
 * computed on this node, as for an index scan, and sent as a parameter.
 */
char *rp_deparse_condition(RpDeparse *deparse, Expr *condition);
/*
 * Like rp_deparse(), but for an expression whose values are compared under `collation`. Set
 * by_order if the values are sorted, and not only tested for equality.
 */
char *rp_deparse_compared(RpDeparse *deparse, Expr *expression, Oid collation, bool by_order);
/*
 * Return whether an expression is constant during one scan of the shell: it does not depend on the
 * current row, and calls no volatile function.
 */
bool rp_is_scan_constant(const RpDeparse *deparse, Node *expression);

/*
 * Store the query `text` in a request, with its parameter values and collations. params is a list
 * of ExprState, which are evaluated in `context`. Returns false if the text or the values are too
 * long for a request.
 */
bool rp_request_query(RpRequest *request, const char *text, List *params, ExprContext *context,
					  const List *collations);

#endif /* RP_PLACEMENT_DEPARSE_H */
