/*
 * constraint.h
 *	  Looks up the constraints of tables.
 */
#ifndef RP_QUERY_CONSTRAINT_H
#define RP_QUERY_CONSTRAINT_H

#include "postgres.h"

#include "access/htup_details.h"
#include "catalog/pg_constraint.h"
#include "utils/syscache.h"

/* Return a copy of the row of a constraint, or NULL if the table has none of that name. */
static inline HeapTuple
rp_constraint_row(Oid table, const char *name)
{
	return SearchSysCacheCopy1(CONSTROID,
							   ObjectIdGetDatum(get_relation_constraint_oid(table, name, true)));
}

/* The same, for the columns of fixed size. */
static inline Form_pg_constraint
rp_constraint_find(Oid table, const char *name)
{
	HeapTuple row = rp_constraint_row(table, name);

	return row != NULL ? (Form_pg_constraint) GETSTRUCT(row) : NULL;
}

#endif /* RP_QUERY_CONSTRAINT_H */
