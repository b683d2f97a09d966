/*
 * tables.h
 *	  Checks that SQL functions run on a user's table before they work on it.
 */
#ifndef RP_ROWS_TABLES_H
#define RP_ROWS_TABLES_H

#include "postgres.h"

#include "access/htup.h"

/*
 * Return whether a relation is a user's table that can be replicated (replicated.h), and is not
 * excluded. Takes no lock on it.
 */
bool rp_table_is_replicated(Oid relid);
/* Return whether the current user can read all rows of a table. */
bool rp_table_is_readable(Oid relation);
/*
 * Return the pg_class tuple of a relation; the caller frees it with ReleaseSysCache. ERROR if the
 * relation does not exist or the caller lacks its owner's rights.
 */
HeapTuple rp_own_relation(Oid relid);
/*
 * Return whether a table, or one of its partitions, has rows. It is scanned, not queried: the
 * planner would run code of the table's owner, such as functions in index expressions. Needs a
 * snapshot.
 */
bool rp_table_has_rows(Oid relid);

#endif /* RP_ROWS_TABLES_H */
