/*
 * views.h
 *	  Copies the rows of materialized views.
 */
#ifndef RP_JOIN_SCHEMA_VIEWS_H
#define RP_JOIN_SCHEMA_VIEWS_H

#include "postgres.h"

#include "transfer/donor_session.h"

/* Fill the views that these statements of pg_dump (RpJoinStatement *) would refresh. In a write. */
void rp_join_views_copy(RpJoin *join, const List *statements);

/* Mark a materialized view as not populated, so that it is copied. Ignores any other OID. */
void rp_join_view_outdate(Oid relid);

#endif /* RP_JOIN_SCHEMA_VIEWS_H */
