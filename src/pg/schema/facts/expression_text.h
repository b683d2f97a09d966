/*
 * expression_text.h
 *	  Reduces the text of a definition to what stays the same when it is dumped and restored.
 */
#ifndef RP_SCHEMA_FACTS_EXPRESSION_TEXT_H
#define RP_SCHEMA_FACTS_EXPRESSION_TEXT_H

#include "postgres.h"

/*
 * Normalize the text of a definition, so that it compares equal before and after a dump and
 * restore. `text` is the output of a function such as pg_get_expr(), without pretty-printing. The
 * result is palloc'd, and is not valid SQL.
 */
char *rp_expression_reduce(const char *text);
/*
 * Remove from names what depends on the key words of a server's version: quotes around a plain
 * word, and the schema pg_catalog. The result is palloc'd, and may not be valid SQL.
 */
char *rp_names_reduce(const char *text);

#endif /* RP_SCHEMA_FACTS_EXPRESSION_TEXT_H */
