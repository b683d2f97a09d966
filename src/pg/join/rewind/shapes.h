/*
 * shapes.h
 *	  Finds the tables that a join must compare because of a schema change.
 */
#ifndef RP_JOIN_REWIND_SHAPES_H
#define RP_JOIN_REWIND_SHAPES_H

#include "postgres.h"

#include "nodes/parsenodes.h"

#include "transfer/donor_session.h"

/* Describe all tables, before a command. In a write. */
const char *rp_shapes_read(void);
/* Record in replp2p.former_node which tables have another shape now. */
void rp_shapes_compare(const char *before);
/* Record these relations if ALTER TABLE may have given their old rows other values on its origin.
 */
void rp_shapes_check_values(const AlterTableStmt *alter, const List *relations);
/* Record one table. */
void rp_shapes_record_changed(Oid table);

/*
 * Return whether a join follows the shapes through schema changes. Otherwise it compares all tables
 * after one, because it must judge unsent writes. Call in a transaction.
 */
bool rp_shapes_are_followed(const RpJoin *join);

#endif /* RP_JOIN_REWIND_SHAPES_H */
