/*
 * reshape.h
 *	  Rewrites the text of a value whose type has had its labels or attributes changed.
 */
#ifndef RP_VALUES_RESHAPE_H
#define RP_VALUES_RESHAPE_H

#include "postgres.h"

#include "server/compat_version.h"

/*
 * The first element of a type change's description, if the description is for rp_reshape_parse().
 */
#define RP_RESHAPE "reshape"

/*
 * How the text of a value changes after ALTER TYPE has renamed an enum label, or added or dropped
 * an attribute.
 */
typedef struct RpReshape RpReshape;

/*
 * Parse the description of a type change into an RpReshape in CurrentMemoryContext. description is
 * the text form of a text[] that schema/late_rows/retype.c has written. Return NULL if it does not
 * begin with RP_RESHAPE. Raises an ERROR if it is malformed.
 */
RpReshape *rp_reshape_parse(const char *description);
/*
 * Rewrite the text of a value from before the type change `reshape` into the text that the value
 * has now. If text does not fit that change, no error is raised here. The result is then invalid,
 * and the type's input function refuses it.
 */
const char *rp_reshape_apply(const RpReshape *reshape, const char *text);
/* Raise an ERROR which says that the description of a type change is malformed. */
pg_noreturn void rp_change_refuse(void);

#endif /* RP_VALUES_RESHAPE_H */
