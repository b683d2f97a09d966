/*
 * handler_function.h
 *	  Which functions can decide the conflicts of a table.
 */
#ifndef RP_CONFLICT_HANDLER_FUNCTION_H
#define RP_CONFLICT_HANDLER_FUNCTION_H

#include "postgres.h"

/* Return why a function cannot decide conflicts of a table, as a sentence; NULL if it can. */
const char *rp_handler_function_unfit(Oid function, Oid relid);
/*
 * Return the function of this name for the row type of the table; InvalidOid if none is suitable.
 */
Oid rp_handler_function_find(const char *name, Oid relid);

#endif /* RP_CONFLICT_HANDLER_FUNCTION_H */
