/*
 * rewrite.h
 *	  Which ALTER TABLE commands each node can run for itself.
 */
#ifndef RP_SCHEMA_LATE_ROWS_REWRITE_H
#define RP_SCHEMA_LATE_ROWS_REWRITE_H

#include "postgres.h"

#include "schema/late_rows/alteration.h"

/* What a command needs so that all nodes end with the same rows. */
typedef enum RpRowsNeed
{
	RP_NEEDS_NOTHING,
	RP_NEEDS_DRAIN,        /* no row may arrive after it */
	RP_NEEDS_FINAL_VALUES, /* a reload, if other nodes can write the table */
	RP_NEEDS_RELOAD        /* no row may arrive after it, and the resulting rows must be sent */
} RpRowsNeed;

RpRowsNeed rp_alteration_need(const RpAlteration *alteration);

/*
 * Call this after a command of another node for a relation that was unlogged. Raises an ERROR if
 * the relation is a logged table now, and has rows. Does nothing for InvalidOid.
 */
void rp_rewrite_refuse_local_rows(Oid relid);

/*
 * Refuse to replace the key of a replicated table, with an ERROR, if the table has a conflict
 * handler, a column merge or displaced rows. These refer to the table's rows by the key.
 */
void rp_rewrite_refuse_key(Oid relid);

/* Return whether the table has a conflict handler, a column merge or displaced rows. */
bool rp_table_has_other_versions(Oid relid);
/* Return the numbers of the columns that have a merge, in a list of OIDs. */
List *rp_merged_columns(Oid relid);

#endif /* RP_SCHEMA_LATE_ROWS_REWRITE_H */
