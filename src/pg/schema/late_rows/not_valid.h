/*
 * not_valid.h
 *	  Makes existing constraints NOT VALID, which no command of the server can do.
 */
#ifndef RP_SCHEMA_LATE_ROWS_NOT_VALID_H
#define RP_SCHEMA_LATE_ROWS_NOT_VALID_H

#include "postgres.h"

#include "catalog/pg_constraint.h"
#include "nodes/pg_list.h"

/*
 * Make a CHECK or NOT NULL constraint enforced, but NOT VALID. The caller has an ACCESS EXCLUSIVE
 * lock on the table.
 */
void rp_not_valid_set(const FormData_pg_constraint *constraint);

/*
 * Return the OIDs of the tables whose valid NOT NULL constraints forbid a NULL in a column of
 * `table`: that table, and its ancestors.
 */
List *rp_not_null_tables(Oid table, const char *column);

/* Return whether the server requires a valid NOT NULL for a column, as for that of a key. */
bool rp_not_null_is_required(Oid table, const char *column);

#endif /* RP_SCHEMA_LATE_ROWS_NOT_VALID_H */
