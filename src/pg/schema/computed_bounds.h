/*
 * computed_bounds.h
 *	  Bounds of partitions that a command computes.
 */
#ifndef RP_SCHEMA_COMPUTED_BOUNDS_H
#define RP_SCHEMA_COMPUTED_BOUNDS_H

#include "postgres.h"

#include "nodes/pg_list.h"

/* Return whether a statement has an expression in the bound of a partition. */
bool rp_computes_bounds(Node *statement);
/*
 * Return the bounds that a statement has given to relations (OIDs), as a text[] of SQL clauses.
 * ERROR (feature_not_supported) if other nodes could not use them.
 */
Datum rp_computed_bounds(Node *statement, const List *relations);
/* Replace the bounds in a statement by such a text[]. ERROR if that is malformed. */
void rp_computed_bounds_put(Node *statement, Datum values);

#endif /* RP_SCHEMA_COMPUTED_BOUNDS_H */
