/*
 * proofs.h
 *	  Checks the rows where the server has taken a CHECK constraint as proof.
 */
#ifndef RP_SCHEMA_PROOFS_H
#define RP_SCHEMA_PROOFS_H

#include "postgres.h"

#include "access/attnum.h"
#include "nodes/pg_list.h"

/* Call this after a column has become NOT NULL. ERROR if a row has a NULL there. */
void rp_proofs_check_not_null(Oid table, AttrNumber column);
/* The same for the unlogged ones of these relations, which table_changes.c does not compare. */
void rp_proofs_check_unlogged(const Node *statement, const List *relations);
/* Call this after the bounds of partitions (OIDs) have changed. ERROR if a row is outside. */
void rp_proofs_check_bounds(const List *partitions);

#endif /* RP_SCHEMA_PROOFS_H */
