/*
 * expression_code.h
 *	  A fingerprint of the functions that an expression calls.
 */
#ifndef RP_VALUES_EXPRESSION_CODE_H
#define RP_VALUES_EXPRESSION_CODE_H

#include "postgres.h"

#include "nodes/nodes.h"

/*
 * Return a palloc'd fingerprint of the user-defined functions that expression calls. The
 * fingerprint changes if a function gets another body or owner, or if another function takes its
 * name.
 */
char *rp_expression_code(Node *expression);

/*
 * Return the fingerprint of a chain of casts, from the first one to the last. Functions in C do not
 * count: they come with their types, and some only apply a type modifier.
 */
char *rp_cast_code(Node *cast);

#endif /* RP_VALUES_EXPRESSION_CODE_H */
