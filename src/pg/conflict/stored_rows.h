/*
 * stored_rows.h
 *	  Brings stored rows of a table into the present form when its columns change.
 */
#ifndef RP_CONFLICT_STORED_ROWS_H
#define RP_CONFLICT_STORED_ROWS_H

#include "postgres.h"

/*
 * Rewrite the encoded rows and keys that the extension keeps for a table, after a schema change of
 * one column. These are displaced rows, their pins, and the keys of siblings. new_name is the
 * column's new name, or "" if it was dropped. change describes the column's change of type
 * (schema/late_rows/retype.c), or is NULL. For a new column, `column` is NULL, and `change` is its
 * value as for rp_rowbody_add(). The caller must have called rp_catalog_open().
 */
void rp_stored_rows_alter(Oid relation, const char *column, const char *new_name,
						  const char *change);

#endif /* RP_CONFLICT_STORED_ROWS_H */
