/*
 * remainder.h
 *	  What remains of a command after some of its tables were dropped at the same time.
 */
#ifndef RP_SCHEMA_REMAINDER_H
#define RP_SCHEMA_REMAINDER_H

#include "postgres.h"

#include "rows/transaction.h"
#include "schema/line.h"

/*
 * Remove the tables from a command, and from its subjects, whose DROP its transaction had not seen.
 * Return false if it must not run at all. The command is unchanged then.
 */
bool rp_remainder_keep(const RpApplyTransaction *txn, RpSchemaLine *line);

#endif /* RP_SCHEMA_REMAINDER_H */
