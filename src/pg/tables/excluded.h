/*
 * excluded.h
 *	  Tables whose local changes are not replicated, by replp2p.exclude_table(), and those that do
 *	  not get the changes of other nodes, by replp2p.set_aside().
 */
#ifndef RP_TABLES_EXCLUDED_H
#define RP_TABLES_EXCLUDED_H

#include "postgres.h"

#include "nodes/pg_list.h"
#include "utils/snapshot.h"

/*
 * Return whether the table is in replp2p.excluded_tables, so that its local changes are not
 * replicated. The caller needs no privilege on excluded_tables. This runs no query, so it can be
 * called in the middle of a command.
 */
bool rp_table_is_excluded(Oid relid);
/*
 * Exclude a relation that no transaction has written since the node exists, such as a new one. This
 * runs no query either, and takes effect with the next command.
 */
void rp_exclusion_add(Oid relid);

/* Whether a table is set aside (replp2p.set_aside), and so gets no changes of other nodes. */
typedef enum RpAside
{
	RP_NOT_ASIDE,
	RP_ASIDE,        /* changes of other nodes are skipped, and clients cannot write */
	RP_ASIDE_COPYING /* changes are applied again, while sync_table() copies the table */
} RpAside;

/*
 * Return whether the table is set aside, according to replp2p.aside_tables. A caller that runs for
 * each row or statement should first check RpNode.aside_tables, because usually no table is set
 * aside.
 */
RpAside rp_table_aside(Oid relid);
/* Like rp_table_aside(), but as of a snapshot. */
RpAside rp_table_aside_in(Oid relid, Snapshot snapshot);
/*
 * Return whether the table is set aside because only other nodes have its rows
 * (placement/placement_sql.c).
 */
bool rp_table_is_elsewhere(Oid relid);
/*
 * Return the OIDs of all tables for which rp_table_is_elsewhere() is true. Those whose replica is
 * being filled (RP_ASIDE_COPYING) are also appended to *filled.
 */
List *rp_tables_elsewhere(List **filled);
/*
 * Return the estimated number of rows that a placed table has on its holders, if this node has no
 * replica. Return 0 if the number is unknown.
 */
double rp_table_tuples_elsewhere(Oid relid);
/*
 * Return the relfilenode of a table as of a snapshot, which may be NULL. Return InvalidOid if the
 * snapshot shows no such table.
 */
Oid rp_table_file(Oid relid, Snapshot snapshot);

/* Why a table is set aside. */
typedef enum RpAsideCause
{
	RP_ASIDE_BY_REQUEST, /* set_aside() was called, here or on the sponsor */
	RP_ASIDE_PLACED,     /* it is a placed table, and only other nodes have its rows */
	RP_ASIDE_EMPTIED     /* like RP_ASIDE_PLACED, and this node has dropped its replica */
} RpAsideCause;

/*
 * Set a table aside by adding it to replp2p.aside_tables. The table must not be listed there yet.
 */
void rp_aside_add(Oid relid, RpAsideCause cause);
/*
 * Change the state of a table that is set aside to RP_ASIDE_COPYING if copying is true, and
 * otherwise to RP_ASIDE. Return false if the table is not set aside.
 */
bool rp_aside_set_copying(Oid relid, bool copying);
/*
 * Remove a table from replp2p.aside_tables, so that it is no longer set aside. If relid is
 * InvalidOid, remove all tables.
 */
void rp_aside_remove(Oid relid);

/*
 * Tell all sessions that this transaction has changed which nodes have the rows of a table. This
 * invalidates the relation cache entries of replp2p.aside_tables and of relid. relid may be
 * InvalidOid.
 */
void rp_shells_changed(Oid relid);

#endif /* RP_TABLES_EXCLUDED_H */
