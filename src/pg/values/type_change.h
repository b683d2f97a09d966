/*
 * type_change.h
 *	  Reads the description of how the type of a column was changed.
 */
#ifndef RP_VALUES_TYPE_CHANGE_H
#define RP_VALUES_TYPE_CHANGE_H

#include "postgres.h"

#include "nodes/pg_list.h"

#include "values/reshape.h"

/*
 * Special names in the description of a column's type change, which is a list of names and values
 * (schema/late_rows/retype.c).
 *
 * RP_CHANGE_TIME is followed by the time of the command, and RP_CAST_CODE by
 * rp_cast_code_of_types(). RP_USING is followed by the USING expression, RP_USING_CODE by its
 * rp_expression_code(), RP_USING_TYPES by its rp_expression_types(), RP_USING_COLLATIONS by the
 * collations of its parameters, and RP_USING_ROLE by the name of its author. RP_USING_INPUT stands
 * for another column that the expression reads.
 *
 * schema/late_rows/translation.c replaces each RP_USING_INPUT by an RP_USING_SOURCE, which says
 * where the value comes from. Its value is {type, number of the sent column, its type, its changes
 * ...}. For a column that the row did not have, it is {type, "", the value as an array or "", its
 * changes
 * ...}.
 */
#define RP_CHANGE_TIME "=now"
#define RP_CAST_CODE "=casts"
#define RP_USING "=using"
#define RP_USING_CODE "=code"
#define RP_USING_TYPES "=types"
#define RP_USING_COLLATIONS "=collations"
#define RP_USING_ROLE "=role"
#define RP_USING_INPUT "=input"
#define RP_USING_SOURCE "=source"

/* A type with its modifier, such as numeric(10,2). Also describes the result of an expression. */
typedef struct RpChangedType
{
	Oid id; /* InvalidOid: none */
	int32 typmod;
	bool stands_in; /* this is the text of a value whose type is gone or does not count */
} RpChangedType;

/* A type change, as schema/late_rows/retype.c has written it. */
typedef struct RpTypeChange
{
	RpReshape *reshape; /* how the text of values has changed; if set, no other field is */
	List *settings;     /* of its command, char *: name, value, name, value ... */
	List *types;        /* RpChangedType *: the old one, those to which USING casts, the new one */
	const char *using;  /* the text of an expression; "": it cannot be repeated; NULL: none */
	const char *code;   /* see RP_USING_CODE */
	List *needs;        /* see RP_USING_TYPES */
	List *collations;   /* see RP_USING_COLLATIONS */
	const char *author; /* see RP_USING_ROLE */
	const char *cast_code; /* see RP_CAST_CODE */
	int before_using;      /* number of the types that come before the expression */
	List *sources;         /* char *, of its inputs; NULL: the row lacks one */
} RpTypeChange;

/*
 * Read the text of a type change. Types that do not exist any more are left out, and so are those
 * that another role has created under the same name.
 */
void rp_type_change_read(const char *description, Oid table, RpTypeChange *change);
/*
 * Return whether a type change has a USING expression that calls a user-defined function.
 * description is the text that schema/late_rows/retype.c has written for the change.
 */
bool rp_change_calls_functions(const char *description);
/*
 * Split the description of a type change (schema/late_rows/retype.c) into a list of alternating
 * names and values. Return NIL if it describes changed enum labels or attributes (reshape.h). Such
 * a description has no pairs, and its labels can be any text.
 */
List *rp_change_pairs(const char *description);

#endif /* RP_VALUES_TYPE_CHANGE_H */
