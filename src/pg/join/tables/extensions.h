/*
 * extensions.h
 *	  Makes the members of other extensions equal to those of the sponsor, or refuses the join.
 */
#ifndef RP_JOIN_TABLES_EXTENSIONS_H
#define RP_JOIN_TABLES_EXTENSIONS_H

#include "postgres.h"

#include "nodes/pg_list.h"

#include "transfer/donor_session.h"

/* Call all these functions between rp_join_write_begin() and rp_join_write_commit(). */

/*
 * ERROR if an extension has the same version as at the sponsor, but its members differ in what the
 * join does not copy. Call this after the pre-data section has run.
 */
void rp_join_extensions_compare(RpJoin *join);

/*
 * ERROR if the copy would replace rows that a user has written to the table of an extension. tables
 * is the result of rp_join_tables(). Call this before the schema is created.
 */
void rp_join_extension_rows_check(const List *tables);

/*
 * Replace the rows of the replicated tables of extensions by those of the sponsor. is_early is true
 * in the transaction that creates the schema.
 */
void rp_join_extension_rows_copy(RpJoin *join, const List *tables, bool is_early);

#endif /* RP_JOIN_TABLES_EXTENSIONS_H */
