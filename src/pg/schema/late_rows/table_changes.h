/*
 * table_changes.h
 *	  What schema changes have done to tables and their columns: replp2p.table_changes.
 */
#ifndef RP_SCHEMA_LATE_ROWS_TABLE_CHANGES_H
#define RP_SCHEMA_LATE_ROWS_TABLE_CHANGES_H

#include "postgres.h"

#include "nodes/pg_list.h"

#include "node/shmem.h"
#include "node/slot_version.h"
#include "schema/late_rows/columns.h"

/*
 * The kinds of changes, as stored in replp2p.table_changes.change. "Value" means the column
 * replp2p.table_changes.value.
 */

/* The table was renamed, or moved to another schema. */
#define RP_TABLE_RENAMED 'm'
/* The table was dropped. The value has the positions of its earlier changes, as bigint[]. */
#define RP_TABLE_DROPPED 'x'
/* A column was added. If its value in existing rows is not known, the values are sent later. */
#define RP_COLUMN_ADDED 'a'
/*
 * A column was dropped. The value is a text[] with its number, and with its value in the rows that
 * are older than the column, if they have one. Release 0.2.0 has stored NULL.
 */
#define RP_COLUMN_DROPPED 'd'
/* A column was renamed. */
#define RP_COLUMN_RENAMED 'r'
/* A column was set NOT NULL. */
#define RP_COLUMN_REQUIRED 'n'
/* The table has a new owner. column_name and new_name hold the old and the new role. */
#define RP_TABLE_OWNED 'o'
/* A column's type was changed. The value says how (retype.c). */
#define RP_COLUMN_RETYPED 't'
/* All rows were written again, so their xmin is the xid of the change. */
#define RP_TABLE_REWRITTEN 'w'
/* The origin of the command has sent all rows. Nothing else is recorded about its columns. */
#define RP_TABLE_RELOADED 'l'
/* USING expressions read the table at this point, for the type changes that follow. */
#define RP_TABLE_READ 'u'
/* The table's key was replaced. The value has the columns of the former key, as text[]. */
#define RP_TABLE_KEY 'k'
/*
 * A function that can be the table's conflict handler was renamed. The value has the former and the
 * new name, as text[].
 */
#define RP_FUNCTION_RENAMED 'f'
/* The table has become a partition. It is new, or was outside of that tree. */
#define RP_TABLE_ATTACHED 'p'
/* It also had rows before the transaction that has attached it. */
#define RP_ROWS_ATTACHED 'q'
/* The table has got or lost a CHECK constraint. */
#define RP_TABLE_CHECKED 'c'

/*
 * Record in replp2p.table_changes what a command has done to tables, by comparing them with their
 * state before the command. made is the version of the transaction, or NULL for a local
 * transaction. Call rp_catalog_open() first; rp_catalog_close() frees both results.
 *
 * Returns the values that added columns have in the existing rows. The result is a text[] with five
 * elements per column: schema, table, column, whether the value is known, and the value. For a
 * command of another node, *given is the array that this function returned on the origin, and its
 * values replace the local ones. *volatile_columns is set to a list of RpColumn *: the added
 * columns whose values are sent separately.
 */
Datum rp_table_changes_note(RpNode *node, const RpTableCommand *command, const RpSlotVersion *made,
							const Datum *given, List **volatile_columns);

/*
 * Record in replp2p.table_changes that apply has written existing rows of a table again, so that
 * they have a new xmin. made is the version of the transaction being applied.
 */
void rp_table_rewritten_note(RpNode *node, const RpSlotVersion *made, Oid relation);
/*
 * Record that this node alone has copied the rows of a table under xid. The caller has locked the
 * table against writes, and has waited for capture since.
 */
void rp_table_copied_note(RpNode *node, Oid relation, TransactionId xid);

/* Return the number of members that have left or were evicted. */
int rp_former_members(RpNode *node);

#endif /* RP_SCHEMA_LATE_ROWS_TABLE_CHANGES_H */
