/*
 * search_path.h
 *	  Functions of users that rely on search_path, and the command that fixes them.
 */
#ifndef RP_ROWS_SEARCH_PATH_H
#define RP_ROWS_SEARCH_PATH_H

#include "postgres.h"

/* Return whether an error with this code says that something was not found by its name. */
bool rp_error_lacks_name(int sqlerrcode);
/*
 * Find the functions that an SQL text calls and that may rely on search_path. Return a hint with an
 * ALTER FUNCTION command for each, or NULL if there are none. Call in a transaction.
 */
char *rp_search_path_cure(const char *text);
/*
 * Like rp_search_path_cure(), for the expressions that are computed when a row of a table is
 * stored.
 */
char *rp_search_path_cure_table(Oid relid);
/*
 * Return the commands that set the search_path of those functions of extensions that indexes,
 * columns and constraints call here.
 */
char *rp_search_path_commands(void);

/* In a query: the expressions (relid, expression) of all indexes and generated columns. */
#define RP_EXPRESSIONS \
	"(SELECT indrelid AS relid, pg_get_expr(indexprs, indrelid) AS expression" \
	"  FROM pg_index WHERE indexprs IS NOT NULL" \
	" UNION ALL SELECT indrelid, pg_get_expr(indpred, indrelid) FROM pg_index" \
	" WHERE indpred IS NOT NULL" \
	" UNION ALL SELECT d.adrelid, pg_get_expr(d.adbin, d.adrelid) FROM pg_attrdef d" \
	" JOIN pg_attribute a" \
	"  ON a.attrelid = d.adrelid AND a.attnum = d.adnum AND a.attgenerated <> '')"

/*
 * Evaluate these expressions of a table as workers do, for one row. Return the hint with the
 * commands if that fails because a name is not found, or if a function calls another one without
 * its schema; otherwise NULL.
 */
char *rp_search_path_try(Oid relid);

#endif /* RP_ROWS_SEARCH_PATH_H */
