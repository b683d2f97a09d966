/*
 * table_role.h
 *	  Chooses the role that evaluates the expressions of a superuser's table.
 */
#ifndef RP_RIGHTS_TABLE_ROLE_H
#define RP_RIGHTS_TABLE_ROLE_H

#include "postgres.h"

#include "nodes/pg_list.h"
#include "utils/relcache.h"

/*
 * Return the role for rp_owner_begin() before the server computes the indexes, generated columns or
 * partition key of a table, and the analyzed expressions in `others`. This is the table's owner,
 * unless that is a superuser, and code of an ordinary role would run outside of a function. Then it
 * is that role. ERROR if these expressions also use code of a second ordinary role.
 * Takes no lock.
 */
Oid rp_table_role(Oid table, Node *others);
/*
 * Like rp_table_role(), for a statement that can store a row in any partition of a table. If it
 * only chooses the partition, pass only_routes = true.
 */
Oid rp_tree_role(Oid table, bool only_routes);
/* Like rp_table_role(), for one analyzed expression that `role` would evaluate. */
Oid rp_expression_role(Node *expression, Oid role);
/* The same for reading a value of a type, which checks the domains in it. */
Oid rp_input_role(Oid type, Oid role);
/* The same for a TRUNCATE of open tables that have one owner. rels: Relation. */
Oid rp_truncate_role(const List *rels);
/* Return the WHEN clauses of the triggers that a worker fires for rows, or for TRUNCATE. */
List *rp_trigger_conditions(Relation rel, bool for_truncate);

/*
 * Return whether the server would run code of an ordinary role as a superuser, and outside of a
 * function, if it built an index. index: that index, or a table for all its indexes.
 */
bool rp_build_is_exposed(Oid index);
/* Return whether a table belongs to a superuser, and its expressions use code of another role. */
bool rp_table_uses_others_code(Oid table);

/*
 * Return whether storing a complete row in a table can run a condition of a domain, or a function
 * that is not written in C. Triggers do not count.
 */
bool rp_storing_runs_code(Oid table);

#endif /* RP_RIGHTS_TABLE_ROLE_H */
