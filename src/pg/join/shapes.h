/*
 * shapes.h
 *	  Finds the tables that a rewind must compare because of a schema change.
 */
#ifndef RP_JOIN_SHAPES_H
#define RP_JOIN_SHAPES_H

#include "postgres.h"

#include "nodes/parsenodes.h"

/* Describe all tables, before a command. In a write. */
const char *rp_shapes_read(void);
/* Record in replp2p.former_node which tables have another shape now. */
void rp_shapes_compare(const char *before);
/* Record these relations if ALTER TABLE may have given their old rows other values on its origin.
 */
void rp_shapes_check_values(const AlterTableStmt *alter, const List *relations);
/* Record one table. */
void rp_shapes_doubt(Oid table);

#endif /* RP_JOIN_SHAPES_H */
