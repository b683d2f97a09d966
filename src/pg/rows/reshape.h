/*
 * reshape.h
 *	  Rewrites the text of a value whose type has had its labels or attributes changed.
 */
#ifndef RP_ROWS_RESHAPE_H
#define RP_ROWS_RESHAPE_H

#include "postgres.h"

#include "support/compat.h"

/* The first element of the description of a shape. */
#define RP_RESHAPE "reshape"

typedef struct RpShape RpShape;

/*
 * Read the description of a type change that schema/retype.c has written, text[] as text. NULL if
 * it describes something else. ERROR if it is malformed. In CurrentMemoryContext.
 */
RpShape *rp_shape_of(const char *description);
/*
 * Return the text that the value has now. If the text does not fit the description, neither does
 * the result fit the type, and its input function refuses it.
 */
const char *rp_shape_apply(const RpShape *shape, const char *text);
/* Raise the ERROR that the description of a type change is malformed. */
pg_noreturn void rp_change_refuse(void);

#endif /* RP_ROWS_RESHAPE_H */
