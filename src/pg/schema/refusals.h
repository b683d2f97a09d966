/*
 * refusals.h
 *	  Commands that a node refuses, because the other nodes could not follow them.
 */
#ifndef RP_SCHEMA_REFUSALS_H
#define RP_SCHEMA_REFUSALS_H

#include "postgres.h"

#include "access/tupdesc.h"
#include "nodes/parsenodes.h"

#include "schema/touched.h"

/* After a command that is to be sent: ERROR if the other nodes could not reproduce its result. */
void rp_refuse_command(const Node *statement, const RpTouched *touched);
/* ERROR if other nodes could not read the values of one of these columns of a replicated table. */
void rp_refuse_columns(const char *table, TupleDesc columns);
/* Before REINDEX: ERROR if it would complete an index that the other nodes may not have. */
void rp_refuse_reindex(const ReindexStmt *statement);

#endif /* RP_SCHEMA_REFUSALS_H */
