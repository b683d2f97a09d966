/*
 * duplicates.h
 *	  Rows that prevent a unique index or an exclusion constraint from being created.
 */
#ifndef RP_SCHEMA_DUPLICATES_H
#define RP_SCHEMA_DUPLICATES_H

#include "postgres.h"

#include "rows/transaction.h"
#include "schema/line.h"

/* Return whether such rows can cause this error of a command. */
bool rp_duplicates_help(Node *statement, int sqlerrcode);
/*
 * Displace all rows that conflict with a greater one in the constraints that the command creates.
 */
void rp_duplicates_displace(RpApplyTransaction *txn, const RpSchemaLine *line);

#endif /* RP_SCHEMA_DUPLICATES_H */
