/*
 * duplicates.h
 *	  Rows that prevent a unique index or an exclusion constraint from being created.
 */
#ifndef RP_SCHEMA_DUPLICATES_H
#define RP_SCHEMA_DUPLICATES_H

#include "postgres.h"

#include "rows/transaction.h"
#include "schema/line.h"

/* Return whether conflicting rows can cause this error of a command. */
bool rp_duplicates_help(Node *statement, int sqlerrcode);
/*
 * Displace each row that conflicts, under a constraint that the command creates, with a row of a
 * greater version.
 */
void rp_duplicates_displace(RpApplyTransaction *txn, const RpSchemaLine *line);

#endif /* RP_SCHEMA_DUPLICATES_H */
