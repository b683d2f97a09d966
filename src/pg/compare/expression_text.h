/*
 * expression_text.h
 *	  Reduces the text of a definition to what stays the same when it is dumped and restored.
 */
#ifndef RP_COMPARE_EXPRESSION_TEXT_H
#define RP_COMPARE_EXPRESSION_TEXT_H

#include "postgres.h"

/*
 * Return the reduced form of a definition, which is not valid SQL. text is the output of a function
 * such as pg_get_expr(), without pretty-printing.
 */
char *rp_expression_reduce(const char *text);

#endif /* RP_COMPARE_EXPRESSION_TEXT_H */
