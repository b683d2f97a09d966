/*
 * advisory_functions.c
 *	  The server's functions for advisory locks.
 */
#include "postgres.h"

#include "utils/fmgroids.h"

#include "query/advisory_functions.h"

/* Each name has two functions. */
/* clang-format off */
#define BOTH_KEYS(name, ...) \
	{F_##name##_INT8, false, __VA_ARGS__}, {F_##name##_INT4_INT4, true, __VA_ARGS__}
/* clang-format on */

static const RpAdvisoryFunction functions[] = {
	BOTH_KEYS(PG_ADVISORY_LOCK, RP_ADVISORY_LOCK, .is_for_session = true),
	BOTH_KEYS(PG_ADVISORY_LOCK_SHARED, RP_ADVISORY_LOCK, .is_for_session = true, .is_shared = true),
	BOTH_KEYS(PG_ADVISORY_XACT_LOCK, RP_ADVISORY_LOCK),
	BOTH_KEYS(PG_ADVISORY_XACT_LOCK_SHARED, RP_ADVISORY_LOCK, .is_shared = true),
	BOTH_KEYS(PG_TRY_ADVISORY_LOCK, RP_ADVISORY_TRY, .is_for_session = true),
	BOTH_KEYS(PG_TRY_ADVISORY_LOCK_SHARED, RP_ADVISORY_TRY, .is_for_session = true,
			  .is_shared = true),
	BOTH_KEYS(PG_TRY_ADVISORY_XACT_LOCK, RP_ADVISORY_TRY),
	BOTH_KEYS(PG_TRY_ADVISORY_XACT_LOCK_SHARED, RP_ADVISORY_TRY, .is_shared = true),
	BOTH_KEYS(PG_ADVISORY_UNLOCK, RP_ADVISORY_UNLOCK, .is_for_session = true),
	BOTH_KEYS(PG_ADVISORY_UNLOCK_SHARED, RP_ADVISORY_UNLOCK, .is_for_session = true,
			  .is_shared = true),
};

const RpAdvisoryFunction *
rp_advisory_function_find(Oid function)
{
	/* each call in each query that is planned comes here */
	if (function < F_PG_ADVISORY_LOCK_INT8 ||
		function > F_PG_TRY_ADVISORY_XACT_LOCK_SHARED_INT4_INT4)
		return NULL;
	for (size_t i = 0; i < lengthof(functions); i++)
	{
		if (functions[i].oid == function)
			return &functions[i];
	}
	return NULL;
}
