/*
 * extensions.h
 *	  Checks the objects of other extensions against the sponsor's, and copies their rows.
 */
#ifndef RP_JOIN_TABLES_EXTENSIONS_H
#define RP_JOIN_TABLES_EXTENSIONS_H

#include "postgres.h"

#include "nodes/pg_list.h"

#include "transfer/donor_session.h"

/* Call all these functions between rp_join_write_begin() and rp_join_write_commit(). */

/*
 * ERROR if an extension has the same version as at the sponsor, but its objects differ in something
 * that the join does not copy: see replp2p._extension_facts(). Call this after the pre-data section
 * has run.
 */
void rp_join_extensions_compare(RpJoin *join);

/*
 * ERROR if the copy would replace rows that a user has written to the table of an extension. tables
 * is the result of rp_join_tables(). Call this before the schema is created.
 */
void rp_join_extension_rows_check(const List *tables);

/*
 * Replace the rows of the replicated tables of extensions by those of the sponsor. with_schema is
 * true in the transaction that creates the schema.
 */
void rp_join_extension_rows_copy(RpJoin *join, const List *tables, bool with_schema);

#endif /* RP_JOIN_TABLES_EXTENSIONS_H */
