/*
 * relaxed.h
 *	  Remembers the relaxed constraints, and validates them later.
 */
#ifndef RP_SCHEMA_LATE_ROWS_RELAXED_H
#define RP_SCHEMA_LATE_ROWS_RELAXED_H

#include "postgres.h"

#include "rows/transaction.h"

/* Remember a constraint that is to be validated. */
void rp_relaxed_add(Oid relation, const char *constraint, const char *column);
/* Lock a table for ALTER TABLE. ERROR if a client has locked it. */
void rp_relaxed_table_lock(Oid relation);
/*
 * Run ALTER TABLE as the table's owner, since validating a constraint runs the owner's code. Gives
 * up soon if a client has locked the table. `referenced` is another table that the command reads,
 * or InvalidOid.
 */
void rp_relaxed_table_alter(Oid relation, const char *change, Oid referenced);

/*
 * Displace the orphans of the foreign keys of and to a table that a command has left unchecked, and
 * validate these keys.
 */
void rp_relaxed_keys_enforce(RpApplyTransaction *txn, Oid table);
/* Displace the rows that reference a partition of a table, which is about to be detached. */
void rp_detached_children_displace(RpApplyTransaction *txn, Oid table, Oid partition);

/*
 * Try to validate the relaxed constraints. If older_rows_may_arrive is true, that concerns only NOT
 * NULL constraints. The apply worker calls this between transactions.
 */
void rp_relaxed_upkeep(bool older_rows_may_arrive);

#endif /* RP_SCHEMA_LATE_ROWS_RELAXED_H */
