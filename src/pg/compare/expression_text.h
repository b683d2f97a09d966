/*
 * expression_text.h
 *	  Reduces the text of a definition to what stays the same when it is dumped and restored.
 */
#ifndef RP_COMPARE_EXPRESSION_TEXT_H
#define RP_COMPARE_EXPRESSION_TEXT_H

#include "postgres.h"

/*
 * text: what a function such as pg_get_expr() returns, not in its pretty form. The result is no
 * SQL.
 */
char *rp_expression_reduce(const char *text);

#endif /* RP_COMPARE_EXPRESSION_TEXT_H */
