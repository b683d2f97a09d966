/*
 * abandoned.h
 *	  What a failed command with CONCURRENTLY has left on this node.
 */
#ifndef RP_SCHEMA_ABANDONED_H
#define RP_SCHEMA_ABANDONED_H

#include "postgres.h"

#include "nodes/parsenodes.h"

/* Set or remove the label that says that no other node has an index. */
void rp_abandoned_mark(Oid index, bool is_unsent);

/*
 * Drop the abandoned indexes of a table and its children; with InvalidOid, those of all tables.
 * This locks their tables exclusively, and checks no privilege.
 */
void rp_abandoned_drop(Oid table);

/* Return an abandoned index that has become a partition of another index, or InvalidOid. */
Oid rp_abandoned_attached(void);

/* Mark a CHECK constraint that DETACH PARTITION CONCURRENTLY has added. */
void rp_abandoned_check_mark(Oid constraint);

/* Drop the marked constraints of the tables that are detached by now. */
void rp_abandoned_checks_drop(void);

/* Return another node's ALTER TABLE, as FINALIZE if this node has begun to detach that partition.
 */
AlterTableStmt *rp_abandoned_detach_resume(AlterTableStmt *alter);

#endif /* RP_SCHEMA_ABANDONED_H */
