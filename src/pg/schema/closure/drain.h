/*
 * drain.h
 *	  Closes tables strictly, and waits until all their rows are here.
 */
#ifndef RP_SCHEMA_CLOSURE_DRAIN_H
#define RP_SCHEMA_CLOSURE_DRAIN_H

#include "postgres.h"

#include "executor/execdesc.h"

#include "node/shmem.h"

/*
 * Close tables (OIDs) until the end of the transaction, and wait until no row can arrive for them.
 * A table includes its descendants, so name it before them. The caller has the schema lock.
 *
 * Raises an ERROR after replp2p.ddl_lock_timeout, which names the members that are missing. Raises
 * serialization_failure if this transaction blocks apply.
 */
void rp_tables_drain(RpNode *node, const List *tables);

/*
 * After that serialization_failure, let apply finish before the next attempt takes its locks. Call
 * these before a command that can lock a table, and before a query.
 */
void rp_drain_before_command(void);
void rp_drain_before_query(const QueryDesc *query);

#endif /* RP_SCHEMA_CLOSURE_DRAIN_H */
