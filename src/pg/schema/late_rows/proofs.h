/*
 * proofs.h
 *	  Checks the rows where the server has taken a CHECK constraint as proof.
 */
#ifndef RP_SCHEMA_LATE_ROWS_PROOFS_H
#define RP_SCHEMA_LATE_ROWS_PROOFS_H

#include "postgres.h"

#include "nodes/pg_list.h"

/* ERROR if a column of these relations has become NOT NULL since `before`, and has a NULL. */
void rp_proofs_check_not_null(const List *relations, CommandId before);
/*
 * Return the OIDs of the partitions whose bounds a command has set or narrowed. `inheriting` is
 * RpTouched.inheriting: the names in the command may denote other tables by now.
 */
List *rp_narrowed_partitions(const List *inheriting);
/* Call this after the bounds of partitions (OIDs) have changed. ERROR if a row is outside. */
void rp_proofs_check_bounds(const List *partitions);

#endif /* RP_SCHEMA_LATE_ROWS_PROOFS_H */
