/*
 * store_rows.h
 *	  Stores copied rows as the donor has them.
 */
#ifndef RP_TRANSFER_STORE_ROWS_H
#define RP_TRANSFER_STORE_ROWS_H

#include "postgres.h"

#include "commands/copy.h"

/*
 * Like CopyFrom() for a table or a materialized view, but without triggers and CHECK constraints.
 * Returns the number of rows. The caller builds the indexes of a view again.
 */
uint64 rp_copied_rows_store(CopyFromState state);

#endif /* RP_TRANSFER_STORE_ROWS_H */
