/*
 * shapes.h
 *	  Lets an update tell capture which columns it sets, and which it reads.
 */
#ifndef RP_GUARD_SHAPES_H
#define RP_GUARD_SHAPES_H

#include "postgres.h"

#include "executor/execdesc.h"

/* A statement that can update rows, and one table of it. Both are in the statement's memory. */
typedef struct RpUpdating RpUpdating;
typedef struct RpTableShape RpTableShape;

/* Call this after ExecutorStart(), for each query of a transaction that writes or locks rows. */
void rp_shapes_query_started(const QueryDesc *query);
/* Return NULL if the statement updates no row, or if it is not that of a client. */
RpUpdating *rp_shapes_statement(ModifyTableState *modify);
RpTableShape *rp_shapes_table(RpUpdating *statement, ResultRelInfo *table);
/* Call these from check options (server/check_options.h), with the new row. */
void rp_shapes_before_insert(const RpTableShape *shape);
void rp_shapes_before_update(RpTableShape *shape, TupleTableSlot *row);

#endif /* RP_GUARD_SHAPES_H */
