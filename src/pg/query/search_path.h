/*
 * search_path.h
 *	  Functions of users that rely on search_path, and the command that fixes them.
 */
#ifndef RP_QUERY_SEARCH_PATH_H
#define RP_QUERY_SEARCH_PATH_H

#include "postgres.h"

/*
 * Return whether sqlerrcode means that a function, table, schema or other object was not found by
 * its name.
 */
bool rp_error_lacks_name(int sqlerrcode);
/*
 * Return an error hint for the functions that are called when a row of table relid is stored, and
 * may rely on search_path. The hint has an ALTER FUNCTION command for each. Return NULL if there
 * are no such functions. Call in a transaction.
 */
char *rp_search_path_cure_table(Oid relid);
/*
 * Return ALTER FUNCTION commands that reproduce the search_path settings which functions of
 * extensions have on this node. Only functions of superusers that an index, a column or a
 * constraint calls are included. The result is "" if there are none.
 */
char *rp_search_path_commands(void);

/*
 * An SQL subquery that returns (relid, expression tree) for all index expressions, index predicates
 * and generated columns.
 */
#define RP_EXPRESSIONS \
	"(SELECT indrelid AS relid, indexprs AS expression" \
	"  FROM pg_index WHERE indexprs IS NOT NULL" \
	" UNION ALL SELECT indrelid, indpred FROM pg_index" \
	" WHERE indpred IS NOT NULL" \
	" UNION ALL SELECT d.adrelid, d.adbin FROM pg_attrdef d" \
	" JOIN pg_attribute a" \
	"  ON a.attrelid = d.adrelid AND a.attnum = d.adnum AND a.attgenerated <> '')"

/*
 * Test whether the index expressions and generated columns of a table work under the search_path of
 * a worker, by evaluating them for one row. Return the hint of rp_search_path_cure_table() if a
 * name is not found, or if it denotes another function than in this session. Otherwise return NULL.
 */
char *rp_search_path_try(Oid relid);

#endif /* RP_QUERY_SEARCH_PATH_H */
