/*
 * tree_query.h
 *	  Runs a statement that contains expressions which are analyzed already.
 */
#ifndef RP_QUERY_TREE_QUERY_H
#define RP_QUERY_TREE_QUERY_H

#include "postgres.h"

#include "nodes/pg_list.h"

/*
 * Run a statement that returns rows, by SPI; the caller has connected. $1, $2 ... in its text stand
 * for the expressions in `trees`. Their columns are those of the first table at that level of the
 * statement.
 */
void rp_tree_query_run(const char *sql, List *trees);

#endif /* RP_QUERY_TREE_QUERY_H */
