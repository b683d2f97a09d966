/*
 * retype.h
 *	  How the type of a column was changed.
 */
#ifndef RP_SCHEMA_RETYPE_H
#define RP_SCHEMA_RETYPE_H

#include "postgres.h"

#include "schema/columns.h"

/*
 * Describe how a command has changed the type of a column, for rp_conversion_make(). column: one of
 * `before`, the table before the command. Needs an open catalog.
 */
char *rp_retype_text(const RpTableCommand *command, const RpColumns *before, const RpColumn *column,
					 const RpColumnType *new);

/* A type of which a command has changed how existing values are read and written. */
typedef struct RpReshaped
{
	Oid type;        /* an enum, or the type of a relation's rows */
	char *old_label; /* of an enum: was renamed. NULL: a type of rows, which has the following */
	char *new_label;
	List *attributes; /* types of those that it had before, Oid; InvalidOid: dropped */
	int nadded;
} RpReshaped;

/* Return the enum of which a command has renamed a label, or NULL. */
RpReshaped *rp_relabelled(const Node *statement, Datum settings);
/* Describe what these types, RpReshaped *, have changed in the values of a type. NULL: nothing. */
char *rp_reshape_text(const List *reshaped, Oid type);

#endif /* RP_SCHEMA_RETYPE_H */
