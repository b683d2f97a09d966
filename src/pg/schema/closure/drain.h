/*
 * drain.h
 *	  Closes tables for a transaction of this node, and waits until all their rows are here.
 */
#ifndef RP_SCHEMA_CLOSURE_DRAIN_H
#define RP_SCHEMA_CLOSURE_DRAIN_H

#include "postgres.h"

#include "access/xact.h"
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
/* Return whether all members are there, and the session does not force its commands. */
bool rp_drain_is_possible(RpNode *node);

/*
 * After that serialization_failure, let apply finish before the next attempt takes its locks. Call
 * these before a command that can lock a table, and before a query.
 */
void rp_drain_before_command(void);
void rp_drain_before_query(const QueryDesc *query);

/* Before a commit: let it open the tables. This writes to our own tables. */
void rp_drain_before_commit(void);
/* Transaction callbacks: give the closure up. */
void rp_drain_xact_event(XactEvent event);
void rp_drain_subxact_event(SubXactEvent event, SubTransactionId subtransaction);

/* In the gossip worker, outside of a transaction: close or open tables, if that is due. */
void rp_drain_step(RpNode *node);

#endif /* RP_SCHEMA_CLOSURE_DRAIN_H */
