/*
 * using.h
 *	  The expression with which ALTER COLUMN ... TYPE ... USING converts a column.
 */
#ifndef RP_SCHEMA_USING_H
#define RP_SCHEMA_USING_H

#include "postgres.h"

#include "schema/columns.h"

typedef struct RpUsing
{
	const char *obstacle; /* why it cannot convert a row later, as a sentence; NULL: it can */
	char *text;           /* with qualified names; $1 is the column itself */
	char *code;           /* rp_expression_code() */
	List *inputs;         /* const RpColumn *: the other columns that it reads, for $2, $3 ... */
} RpUsing;

/*
 * Return the expression that a command has for a column; NULL if it has none, or only casts of the
 * column itself. before: the table's columns before the command. Needs an open catalog.
 */
RpUsing *rp_using_read(const RpTableCommand *command, const RpColumns *before,
					   const RpColumn *column);

#endif /* RP_SCHEMA_USING_H */
