/*
 * stored_rows.h
 *	  Brings stored rows of a table into the present form when its columns change.
 */
#ifndef RP_CONFLICT_STORED_ROWS_H
#define RP_CONFLICT_STORED_ROWS_H

#include "postgres.h"

/*
 * A schema change has given a column another name ("": dropped it), or another type, as
 * schema/retype.c describes (NULL: it has not). Do the same with the rows that are stored for the
 * table. Needs an open catalog.
 */
void rp_stored_rows_alter(Oid relation, const char *column, const char *new_name,
						  const char *change);

#endif /* RP_CONFLICT_STORED_ROWS_H */
