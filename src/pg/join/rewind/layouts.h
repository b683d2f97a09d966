/*
 * layouts.h
 *	  Finds the tables that a join must compare because of a schema change.
 */
#ifndef RP_JOIN_REWIND_LAYOUTS_H
#define RP_JOIN_REWIND_LAYOUTS_H

#include "postgres.h"

#include "nodes/parsenodes.h"

#include "transfer/donor_session.h"

/* Describe all tables, before a command. In a write. */
const char *rp_layouts_read(void);
/* Record in replp2p.former_node which tables have another layout now. */
void rp_layouts_compare(const char *before);
/* Record these relations if ALTER TABLE may have given their old rows other values on its origin.
 */
void rp_layouts_check_values(const AlterTableStmt *alter, const List *relations);
/* Record one table. */
void rp_layouts_record_changed(Oid table);

/*
 * Return whether a join follows the layouts through schema changes. Otherwise it compares all
 * tables after one, because it must judge unsent writes. Call in a transaction.
 */
bool rp_layouts_are_followed(const RpJoin *join);

#endif /* RP_JOIN_REWIND_LAYOUTS_H */
