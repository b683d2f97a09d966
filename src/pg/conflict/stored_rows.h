/*
 * stored_rows.h
 *	  Brings stored rows of a table into the present form when its columns change.
 */
#ifndef RP_CONFLICT_STORED_ROWS_H
#define RP_CONFLICT_STORED_ROWS_H

#include "postgres.h"

/*
 * Update the stored rows of a table after a schema change of one column. new_name is the column's
 * new name, or "" if it was dropped. change describes its change of type (schema/retype.c), or is
 * NULL. Needs an open catalog.
 */
void rp_stored_rows_alter(Oid relation, const char *column, const char *new_name,
						  const char *change);

#endif /* RP_CONFLICT_STORED_ROWS_H */
