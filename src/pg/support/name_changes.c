/*
 * name_changes.c
 *	  Tells code that keeps the text of a statement when a name in it may mean something else.
 */
#include "postgres.h"

#include "utils/inval.h"
#include "utils/syscache.h"

#include "support/name_changes.h"

static uint64 changes = 0;		/* 0: the callbacks are not registered yet */

/* Callback of the system caches. */
static void
name_changed(Datum arg, int cache, uint32 hash)
{
	(void) arg;
	(void) cache;
	(void) hash;
	changes++;
}

uint64
rp_name_changes(void)
{
	static const int named[] = {
		TYPEOID, ENUMOID, ATTNUM, PROCOID, OPEROID, COLLOID, TSCONFIGOID, TSDICTOID, NAMESPACEOID, AUTHOID
	};

	if (changes == 0)
	{
		for (size_t i = 0; i < lengthof(named); i++)
			CacheRegisterSyscacheCallback(named[i], name_changed, (Datum) 0);
		changes = 1;
	}
	return changes;
}
