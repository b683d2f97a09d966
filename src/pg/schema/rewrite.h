/*
 * rewrite.h
 *	  ALTER TABLE commands that rewrite a table.
 */
#ifndef RP_SCHEMA_REWRITE_H
#define RP_SCHEMA_REWRITE_H

#include "postgres.h"

#include "nodes/parsenodes.h"

#include "schema/columns.h"

/*
 * ERROR if this ALTER TABLE, which is about to rewrite a replicated table, could give its rows
 * different values on each node, or lose their versions. Only a WARNING if it has no rows.
 */
void rp_rewrite_check(const RpTableCommand *command, Oid relid, bool has_rows);
/*
 * Return whether the server has written a default of a new column into each row. each_its_own:
 * return true only if the value may differ from row to row, or from node to node.
 */
bool rp_rewrite_fills_rows(Oid relid, AttrNumber attnum, bool each_its_own);
/* ERROR if this table is replicated, and this transaction is in the middle of a rewrite. */
void rp_rewrite_refuse_write(Oid relid);
/* ERROR if this ALTER TABLE lets the rows of an unlogged table be replicated from now on. */
void rp_rewrite_refuse_logged(const AlterTableStmt *statement, Oid relid);
/*
 * ERROR if this replicated table, whose key a command has replaced, keeps versions that name its
 * rows by the key.
 */
void rp_rewrite_refuse_key(Oid relid);
/* ERROR: a generated column of this replicated table becomes an ordinary one. */
void rp_rewrite_refuse_stored(Oid relid, const char *column);

#endif /* RP_SCHEMA_REWRITE_H */
