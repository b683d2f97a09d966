/*
 * retype.h
 *	  How the type of a column was changed.
 */
#ifndef RP_SCHEMA_RETYPE_H
#define RP_SCHEMA_RETYPE_H

#include "postgres.h"

#include "schema/columns.h"

/*
 * Describe how a command has changed the type of a column, for rp_conversion_make(). before: the
 * table's columns before the command; column is one of them. Needs an open catalog.
 */
char *rp_retype_text(const RpTableCommand *command, const RpColumns *before, const RpColumn *column,
					 const RpColumnType *new);

/* A type whose existing values have a different text form after a command. */
typedef struct RpReshaped
{
	Oid type; /* an enum, or the row type of a relation */
	/* the renamed label of an enum; NULL for a row type, which uses the last two fields */
	char *old_label;
	char *new_label;
	List *attributes; /* Oids of the former attributes' types; InvalidOid: dropped */
	int nadded;
} RpReshaped;

/* Return the enum of which a command has renamed a label, or NULL. */
RpReshaped *rp_relabelled(const Node *statement, Datum settings);
/* Describe how changes of types (RpReshaped *) affect the values of a type; NULL if they do not. */
char *rp_reshape_text(const List *reshaped, Oid type);

#endif /* RP_SCHEMA_RETYPE_H */
