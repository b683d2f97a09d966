/*
 * unordered.h
 *	  Applies the commands that are no schema changes: setval(), REFRESH, and lists of replicas.
 */
#ifndef RP_SCHEMA_RUN_UNORDERED_H
#define RP_SCHEMA_RUN_UNORDERED_H

#include "postgres.h"

#include "rows/transaction.h"
#include "schema/entry.h"

/* Apply a command of another kind than RP_COMMAND_ORDERED. Does nothing if its object is gone. */
void rp_unordered_apply(const RpApplyTransaction *txn, RpSchemaEntry *entry);

#endif /* RP_SCHEMA_RUN_UNORDERED_H */
