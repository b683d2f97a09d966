/*
 * using.h
 *	  The expression with which ALTER COLUMN ... TYPE ... USING converts a column.
 */
#ifndef RP_SCHEMA_LATE_ROWS_USING_H
#define RP_SCHEMA_LATE_ROWS_USING_H

#include "postgres.h"

#include "schema/late_rows/columns.h"

/*
 * The USING expression of ALTER COLUMN ... TYPE, in a form that can convert rows that arrive later.
 */
typedef struct RpUsing
{
	bool is_repeatable; /* if not, the next fields are incomplete */
	char *text;         /* the expression with qualified names; $1 is the converted column */
	char *code;  /* result of rp_expression_code(), to detect changes of the called functions */
	List *types; /* result of rp_expression_types(), to detect changes of these */
	List *collations; /* char *: the qualified name of that of each parameter, or "" */
	Oid author;
	/* const RpColumn *: the other columns in the expression, for $2, $3 ... */
	List *inputs;
	Oid type; /* of its result */
} RpUsing;

/*
 * Return the USING expression with which a command converts `column`. Returns NULL if there is
 * none, or if it only casts the column itself. before has the table's columns before the command.
 */
RpUsing *rp_using_read(const RpTableCommand *command, const RpColumns *before,
					   const RpColumn *column);

#endif /* RP_SCHEMA_LATE_ROWS_USING_H */
