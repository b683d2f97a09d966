/*
 * tables.h
 *	  Checks that SQL functions run on a user's table before they work on it.
 */
#ifndef RP_TABLES_TABLES_H
#define RP_TABLES_TABLES_H

#include "postgres.h"

#include "access/htup.h"
#include "nodes/parsenodes.h"

/*
 * Return whether a relation is a user's table that can be replicated (replicated.h), and is not
 * excluded by replp2p.exclude_table(). Takes no lock on the table.
 */
bool rp_table_is_replicated(Oid relid);
/* Return whether the current user can read all rows of a table. */
bool rp_table_is_readable(Oid relation);
/* Return whether the current user has one of these rights on a table, or on any of its columns. */
bool rp_table_allows(Oid relation, AclMode rights);
/*
 * Check that the current user has the rights of a relation's owner, and return the relation's
 * pg_class tuple. The caller releases it with ReleaseSysCache(). Raises an ERROR if the check fails
 * or the relation does not exist.
 */
HeapTuple rp_owned_relation_required(Oid relid);
/*
 * Return whether a table, or one of its partitions, has rows. This scans the table directly. A
 * query would let the planner run code of the table's owner, such as functions in index
 * expressions. Needs an active snapshot.
 */
bool rp_table_has_rows(Oid relid);
/* Return whether the table itself has pages, even if all their rows are deleted. */
bool rp_table_has_pages(Oid relid);

/* Return the names by which other nodes know tables (OIDs), as text[]: schema, table, schema ... */
Datum rp_tables_names(const List *tables);
/* The reverse. InvalidOid stands for a table that does not exist here. Takes no lock. */
List *rp_tables_named(Datum names);

#endif /* RP_TABLES_TABLES_H */
