/*
 * advisory_functions.h
 *	  The server's functions for advisory locks.
 */
#ifndef RP_QUERY_ADVISORY_FUNCTIONS_H
#define RP_QUERY_ADVISORY_FUNCTIONS_H

#include "postgres.h"

typedef enum RpAdvisoryAction
{
	RP_ADVISORY_LOCK, /* these return void, and the others boolean */
	RP_ADVISORY_TRY,
	RP_ADVISORY_UNLOCK
} RpAdvisoryAction;

typedef struct RpAdvisoryFunction
{
	Oid oid;
	bool is_pair; /* it has two integers as its key, and not one bigint */
	RpAdvisoryAction action;
	bool is_for_session;
	bool is_shared;
} RpAdvisoryFunction;

/* Return what a function does, or NULL if it is none of these. pg_advisory_unlock_all() is none. */
const RpAdvisoryFunction *rp_advisory_function_find(Oid function);

#endif /* RP_QUERY_ADVISORY_FUNCTIONS_H */
