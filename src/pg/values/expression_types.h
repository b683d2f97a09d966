/*
 * expression_types.h
 *	  What the text of a USING expression does not say about its types and parameters.
 */
#ifndef RP_VALUES_EXPRESSION_TYPES_H
#define RP_VALUES_EXPRESSION_TYPES_H

#include "postgres.h"

#include "nodes/pg_list.h"

/*
 * Return what the result of an expression depends on in the types that are not built in: their
 * labels and attributes, in order, as a list of char *. A parameter does not count where only its
 * text is read.
 */
List *rp_expression_types(Node *expression);
/* Return whether the types of an expression still have all of such a list, in the same order. */
bool rp_expression_types_fit(Node *expression, const List *needs);

/*
 * Give each parameter the collation with the name at its position, unless that name is empty. Call
 * this before assign_expr_collations(). ERROR if there is no such collation.
 */
void rp_parameters_collate(Node *expression, List *names);

#endif /* RP_VALUES_EXPRESSION_TYPES_H */
