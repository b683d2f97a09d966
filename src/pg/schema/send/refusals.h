/*
 * refusals.h
 *	  Commands that a node refuses, because the other nodes could not follow them.
 */
#ifndef RP_SCHEMA_SEND_REFUSALS_H
#define RP_SCHEMA_SEND_REFUSALS_H

#include "postgres.h"

#include "access/tupdesc.h"
#include "nodes/parsenodes.h"

#include "schema/touched.h"

/*
 * Raise an ERROR if the other nodes could not reproduce the result of a schema change. Call this
 * after the command has run here, and before it is sent. `before` is the command id at which it
 * began.
 */
void rp_refuse_command(const Node *statement, const RpTouched *touched, CommandId before);

/*
 * Raise an ERROR if a column of a replicated table has a type whose values other nodes could not
 * read. table is the table's name, for the message.
 */
void rp_refuse_columns(const char *table, TupleDesc columns);

/*
 * Raise an ERROR if a REINDEX would complete an invalid index that a command with CONCURRENTLY has
 * left behind. The other nodes may not have that index. Call this before the REINDEX runs.
 */
void rp_refuse_reindex(const ReindexStmt *statement);

/* ERROR if a statement inside EXPLAIN ANALYZE would change the schema of this node only. */
void rp_refuse_explained(const Node *statement);

/* ERROR if the role of a command is a predefined one. Other nodes run no command as such a role. */
void rp_refuse_predefined(Oid role);

/* Return whether a table is partitioned by a hash that differs between nodes. */
bool rp_table_hashes_oids(Oid table);

#endif /* RP_SCHEMA_SEND_REFUSALS_H */
