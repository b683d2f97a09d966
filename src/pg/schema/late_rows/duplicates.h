/*
 * duplicates.h
 *	  Rows that prevent a unique index or an exclusion constraint from being created.
 */
#ifndef RP_SCHEMA_LATE_ROWS_DUPLICATES_H
#define RP_SCHEMA_LATE_ROWS_DUPLICATES_H

#include "postgres.h"

#include "rows/transaction.h"
#include "schema/entry.h"

/*
 * Return whether rp_duplicates_displace() may help a command that has failed with sqlerrcode. That
 * is the case for a unique or exclusion violation in CREATE INDEX or ALTER TABLE.
 */
bool rp_duplicates_help(Node *statement, int sqlerrcode);

/*
 * Displace the rows that keep the command in `entry` from creating a unique index or an exclusion
 * constraint. Of two conflicting rows, the row with the lesser version is displaced
 * (conflict/unique.c). Call this before the command is retried.
 */
void rp_duplicates_displace(RpApplyTransaction *txn, const RpSchemaEntry *entry);

#endif /* RP_SCHEMA_LATE_ROWS_DUPLICATES_H */
