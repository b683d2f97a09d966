/*
 * table_changes.h
 *	  What schema changes have done to tables and their columns: replp2p.table_changes.
 */
#ifndef RP_SCHEMA_TABLE_CHANGES_H
#define RP_SCHEMA_TABLE_CHANGES_H

#include "postgres.h"

#include "nodes/pg_list.h"

#include "node/shmem.h"
#include "node/slot_version.h"
#include "schema/columns.h"

/* Kinds of changes, as in replp2p.table_changes. */
#define RP_TABLE_RENAMED 'm' /* or moved to another schema */
#define RP_TABLE_DROPPED 'x' /* value: the positions of its earlier changes, as bigint[] */
#define RP_COLUMN_ADDED 'a'  /* if its value is not known, the values are sent later */
#define RP_COLUMN_DROPPED 'd'
#define RP_COLUMN_RENAMED 'r'
#define RP_COLUMN_REQUIRED 'n' /* SET NOT NULL */
#define RP_TABLE_OWNED 'o'     /* new owner; both roles are stored in place of column names */
#define RP_COLUMN_RETYPED 't'  /* its type was changed (retype.c) */
#define RP_TABLE_REWRITTEN 'w' /* all rows were written again under the xmin of the change */
#define RP_TABLE_READ 'u'      /* USING has read it, for the type changes that follow */
#define RP_TABLE_KEY \
	'k' /* its key was replaced; value: the columns of the former one, as text[] \
		 */
/* a function that can be the table's conflict handler; value: both names, as text[] */
#define RP_FUNCTION_RENAMED 'f'

/*
 * Compare the tables with what they were before the command, and record the differences. made: the
 * version of the transaction, or NULL for a local transaction.
 *
 * Returns the values that added columns have in the rows that existed, as text[]: schema, table,
 * column, whether the value is known, and the value. *given is the corresponding array that the
 * origin has sent; its values replace the local ones. *volatile_columns is set to the added columns
 * whose values are sent separately, RpColumn *. Needs an open catalog; closing it frees both
 * results.
 */
Datum rp_table_changes_note(RpNode *node, const RpTableCommand *command, const RpSlotVersion *made,
							const Datum *given, List **volatile_columns);
/*
 * Record that apply writes existing rows again under its own xid. made: see
 * rp_table_changes_note().
 */
void rp_table_rewritten_note(RpNode *node, const RpSlotVersion *made, Oid relation);
/* Return the number of members that have left or were evicted. */
int rp_former_members(RpNode *node);

#endif /* RP_SCHEMA_TABLE_CHANGES_H */
