/*
 * handler_function.h
 *	  Which functions can decide the conflicts of a table.
 */
#ifndef RP_CONFLICT_HANDLER_FUNCTION_H
#define RP_CONFLICT_HANDLER_FUNCTION_H

#include "postgres.h"

/*
 * Check whether function can be the custom conflict handler of table relid. Return NULL if it can,
 * and otherwise the reason as a sentence.
 */
const char *rp_handler_function_unfit(Oid function, Oid relid);
/*
 * Look up the custom conflict handler function of table relid by its name. Return InvalidOid if
 * there is no such function, or if rp_handler_function_unfit() rejects it.
 */
Oid rp_handler_function_find(const char *name, Oid relid);
/* Likewise, but also return a function that rp_handler_function_unfit() rejects. */
Oid rp_handler_function_named(const char *name, Oid relid);

#endif /* RP_CONFLICT_HANDLER_FUNCTION_H */
