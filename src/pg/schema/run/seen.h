/*
 * seen.h
 *	  Which commands of replp2p.schema_log other nodes have seen.
 */
#ifndef RP_SCHEMA_RUN_SEEN_H
#define RP_SCHEMA_RUN_SEEN_H

#include "postgres.h"

#include "rows/transaction.h"
#include "schema/entry.h"

/* How many of the latest commands stay in schema_log when every node has applied them. */
#ifdef RP_CRASH_POINTS
#define RP_KEPT_COMMANDS 50
#else
#define RP_KEPT_COMMANDS 1000
#endif

/*
 * ERROR, which names both commands, unless txn has seen each command of this kind that has run
 * here. The caller keeps local transactions from committing another one.
 */
void rp_commands_seen_required(RpApplyTransaction *txn, const RpSchemaEntry *entry);

/*
 * Delete old commands and turns that every node has applied. The apply worker calls this between
 * transactions.
 */
void rp_commands_upkeep(RpNode *node);

#endif /* RP_SCHEMA_RUN_SEEN_H */
