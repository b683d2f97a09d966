/*
 * attempt.c
 *	  Reads or runs what another node has sent, and continues if it does not fit this server.
 *
 * Functions of the server raise an ERROR for a value or a name that is invalid. Where that must not end the
 * transaction, they are called in a subtransaction, which the ERROR then aborts alone.
 */
#include "postgres.h"

#include "access/xact.h"
#include "utils/memutils.h"
#include "utils/resowner.h"

#include "support/attempt.h"
#include "support/time_limit.h"

/* Return whether an ERROR comes from the data, and not from a resource, a lock or a cancellation. */
static bool
is_about_data(int sqlerrcode)
{
	int			category = ERRCODE_TO_CATEGORY(sqlerrcode);

	return sqlerrcode == ERRCODE_OBJECT_NOT_IN_PREREQUISITE_STATE ||
		sqlerrcode == ERRCODE_DEPENDENT_OBJECTS_STILL_EXIST ||
		category == ERRCODE_TO_CATEGORY(ERRCODE_DATA_EXCEPTION) ||
		category == ERRCODE_TO_CATEGORY(ERRCODE_FEATURE_NOT_SUPPORTED) ||
		category == ERRCODE_TO_CATEGORY(ERRCODE_SYNTAX_ERROR_OR_ACCESS_RULE_VIOLATION) ||
		category == ERRCODE_TO_CATEGORY(ERRCODE_PLPGSQL_ERROR);
}

static bool
attempt(void (*function) (void *arg), void *arg, bool on_rows)
{
	MemoryContext context = CurrentMemoryContext;
	ResourceOwner owner = CurrentResourceOwner;
	volatile bool done = true;

	BeginInternalSubTransaction(NULL);
	MemoryContextSwitchTo(context);
	PG_TRY();
	{
		function(arg);
		ReleaseCurrentSubTransaction();
	}
	PG_CATCH();
	{
		bool		is_violation =
			ERRCODE_TO_CATEGORY(geterrcode()) == ERRCODE_TO_CATEGORY(ERRCODE_INTEGRITY_CONSTRAINT_VIOLATION);

		if (!is_about_data(geterrcode()) && !rp_time_limit_is_exceeded() && !(on_rows && is_violation))
			PG_RE_THROW();
		(void) rp_time_limit_stop();
		MemoryContextSwitchTo(context);
		FlushErrorState();
		RollbackAndReleaseCurrentSubTransaction();
		done = false;
	}
	PG_END_TRY();
	MemoryContextSwitchTo(context);
	CurrentResourceOwner = owner;
	return done;
}

bool
rp_attempt(void (*function) (void *arg), void *arg)
{
	return attempt(function, arg, false);
}

bool
rp_attempt_on_rows(void (*function) (void *arg), void *arg)
{
	return attempt(function, arg, true);
}
