/*
 * rewrite.h
 *	  ALTER TABLE commands that rewrite a table.
 */
#ifndef RP_SCHEMA_LATE_ROWS_REWRITE_H
#define RP_SCHEMA_LATE_ROWS_REWRITE_H

#include "postgres.h"

#include "nodes/parsenodes.h"

#include "schema/late_rows/columns.h"

/*
 * Check an ALTER TABLE that is about to rewrite the replicated table relid. Raises an ERROR if the
 * rewrite could give the rows different values on each node, or lose their versions. If has_rows is
 * false, raises only a WARNING.
 */
void rp_rewrite_check(const RpTableCommand *command, Oid relid, bool has_rows);

/* What the existing rows of a table get in a new column. */
typedef enum RpAddedValues
{
	RP_ADDED_UNSTORED, /* NULL, the value in RpColumn, or a generated one */
	RP_ADDED_CONSTANT, /* the present default, which is immutable */
	RP_ADDED_VARYING   /* a value that may differ from row to row, or from node to node */
} RpAddedValues;

/* Return that for a column that a command adds. is_rewritten: the command rewrites its table. */
RpAddedValues rp_added_values(const RpTableCommand *command, const RpColumn *column,
							  bool is_rewritten);

/*
 * Refuse a write to the table relid, with an ERROR, if that table is replicated and this
 * transaction is rewriting any table. Each node would repeat the write during its own rewrite.
 */
void rp_rewrite_refuse_write(Oid relid);

/*
 * Raise an ERROR if the ALTER TABLE has SET LOGGED. The rows of the unlogged table relid exist only
 * on this node, so they cannot become replicated.
 */
void rp_rewrite_refuse_logged(const AlterTableStmt *statement, Oid relid);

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

/*
 * Raise the ERROR that refuses DROP EXPRESSION for a generated column of a replicated table. Never
 * returns.
 */
void rp_rewrite_refuse_stored(Oid relid, const char *column);

/* Return whether the table has a conflict handler, a column merge or displaced rows. */
bool rp_table_has_other_versions(Oid relid);

#endif /* RP_SCHEMA_LATE_ROWS_REWRITE_H */
