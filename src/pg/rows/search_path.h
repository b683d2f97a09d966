/*
 * search_path.h
 *	  Functions of users that rely on search_path, and the command that cures them.
 */
#ifndef RP_ROWS_SEARCH_PATH_H
#define RP_ROWS_SEARCH_PATH_H

#include "postgres.h"

/* Return whether an error with this code says that something was not found by its name. */
bool rp_error_lacks_name(int sqlerrcode);
/*
 * Return a hint that has the command for each function that an SQL text calls and that may rely on
 * search_path. NULL: there is none. Call in a transaction.
 */
char *rp_search_path_cure(const char *text);
/* The same for what is computed when a row of a table is stored. */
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
 * Evaluate these expressions of a table as workers do, for one row. Return the cure if that fails
 * for lack of a name, or if a function calls another one without its schema; otherwise NULL.
 */
char *rp_search_path_try(Oid relid);

#endif /* RP_ROWS_SEARCH_PATH_H */
