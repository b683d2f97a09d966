/*
 * excluded.h
 *	  Tables whose local changes are not replicated, by replp2p.exclude_table(), and those that do
 *	  not get the changes of other nodes, by replp2p.set_aside().
 */
#ifndef RP_ROWS_EXCLUDED_H
#define RP_ROWS_EXCLUDED_H

#include "postgres.h"

#include "nodes/pg_list.h"
#include "utils/snapshot.h"

/*
 * Return whether the table is in replp2p.excluded_tables. The caller needs no privilege on that
 * table. Runs no query, so that it can be called in the middle of a command.
 */
bool rp_table_is_excluded(Oid relid);

typedef enum RpAside
{
	RP_NOT_ASIDE,
	RP_ASIDE,        /* changes of other nodes are skipped, and clients cannot write */
	RP_ASIDE_COPYING /* changes are applied again, while sync_table() copies the table */
} RpAside;

/*
 * Return the state of the table in replp2p.aside_tables. A caller that runs for each row or
 * statement should first check RpNode.aside_tables: usually no table is set aside.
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
 * Return the OIDs of all tables whose rows only other nodes have. *filled lists those that are
 * RP_ASIDE_COPYING.
 */
List *rp_tables_elsewhere(List **filled);
/* Return the estimated number of rows of such a table on its holders; 0: unknown. */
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
	RP_ASIDE_PLACED,     /* only other nodes have its rows */
	RP_ASIDE_EMPTIED     /* like RP_ASIDE_PLACED, and this node has dropped its replica */
} RpAsideCause;

/* Set a table aside that is not set aside yet. */
void rp_aside_add(Oid relid, RpAsideCause cause);
/* Switch between RP_ASIDE and RP_ASIDE_COPYING. Return false if the table is not set aside. */
bool rp_aside_set_copying(Oid relid, bool copying);
/* Stop setting a table aside. If relid is invalid, do that for all tables. */
void rp_aside_remove(Oid relid);

/*
 * Tell all sessions that this transaction has changed which nodes have the rows of a table. relid
 * may be invalid.
 */
void rp_shells_changed(Oid relid);

#endif /* RP_ROWS_EXCLUDED_H */
