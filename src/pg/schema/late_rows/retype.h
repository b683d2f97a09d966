/*
 * retype.h
 *	  How the type of a column was changed.
 */
#ifndef RP_SCHEMA_LATE_ROWS_RETYPE_H
#define RP_SCHEMA_LATE_ROWS_RETYPE_H

#include "postgres.h"

#include "schema/late_rows/columns.h"

/*
 * Return a text that describes how a command has converted a column to the type `new`.
 * rp_conversion_make() uses the text to convert older rows in the same way. before has the table's
 * columns before the command, and column is one of them. Call rp_catalog_open() first.
 */
char *rp_retype_text(const RpTableCommand *command, const RpColumns *before, const RpColumn *column,
					 const RpColumnType *new);

/* A change of an enum or a row type that gives its existing values a different text form. */
typedef struct RpReshaped
{
	Oid type;        /* an enum, or the row type of a relation */
	char *old_label; /* former name of the renamed enum label; NULL for a row type */
	char *new_label;
	/*
	 * row type: OIDs of the former attributes' types; InvalidOid if the command dropped the
	 * attribute
	 */
	List *attributes;
	int nadded; /* row type: number of attributes that the command added */
} RpReshaped;

/* For ALTER TYPE ... RENAME VALUE, return the enum with its old and new label. Otherwise NULL. */
RpReshaped *rp_relabelled(const RpTableCommand *command);

/*
 * Return a text that describes how the changes in `reshaped`, a list of RpReshaped *, affect the
 * values of `type`. Returns NULL if they have no effect. values/reshape.c defines the format.
 */
char *rp_reshape_text(const List *reshaped, Oid type);

#endif /* RP_SCHEMA_LATE_ROWS_RETYPE_H */
