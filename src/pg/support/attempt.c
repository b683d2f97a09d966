/*
 * attempt.c
 *	  Processes data or commands from another node in a subtransaction, so that the caller can
 *	  continue if this server rejects them.
 *
 * Functions of the server raise an ERROR for a value or a name that is invalid. Where that must not
 * abort the transaction, they are called in a subtransaction. The ERROR then aborts only the
 * subtransaction.
 */
#include "postgres.h"

#include "access/xact.h"
#include "miscadmin.h"
#include "utils/memutils.h"
#include "utils/resowner.h"

#include "support/attempt.h"
#include "support/time_limit.h"

/*
 * Return whether an ERROR comes from the data, and not from a resource, a lock or a cancellation.
 */
static bool
is_about_data(int sqlerrcode)
{
	int category = ERRCODE_TO_CATEGORY(sqlerrcode);

	return sqlerrcode == ERRCODE_OBJECT_NOT_IN_PREREQUISITE_STATE ||
		   sqlerrcode == ERRCODE_DEPENDENT_OBJECTS_STILL_EXIST ||
		   category == ERRCODE_TO_CATEGORY(ERRCODE_DATA_EXCEPTION) ||
		   category == ERRCODE_TO_CATEGORY(ERRCODE_FEATURE_NOT_SUPPORTED) ||
		   category == ERRCODE_TO_CATEGORY(ERRCODE_SYNTAX_ERROR_OR_ACCESS_RULE_VIOLATION) ||
		   category == ERRCODE_TO_CATEGORY(ERRCODE_PLPGSQL_ERROR);
}

static bool
is_about_rows(int sqlerrcode)
{
	return is_about_data(sqlerrcode) ||
		   ERRCODE_TO_CATEGORY(sqlerrcode) ==
			   ERRCODE_TO_CATEGORY(ERRCODE_INTEGRITY_CONSTRAINT_VIOLATION);
}

bool
rp_error_is_lasting(int sqlerrcode)
{
	int category = ERRCODE_TO_CATEGORY(sqlerrcode);

	return sqlerrcode != ERRCODE_LOCK_NOT_AVAILABLE && category != ERRCODE_TRANSACTION_ROLLBACK &&
		   category != ERRCODE_INSUFFICIENT_RESOURCES && category != ERRCODE_OPERATOR_INTERVENTION;
}

ErrorData *
rp_attempt_if(void (*function)(void *arg), void *arg, bool (*is_caught)(int sqlerrcode))
{
	MemoryContext context = CurrentMemoryContext;
	ResourceOwner owner = CurrentResourceOwner;
	ErrorData *volatile error = NULL;
	volatile bool is_passed_on = false;

	BeginInternalSubTransaction(NULL);
	MemoryContextSwitchTo(context);
	PG_TRY();
	{
		function(arg);
		ReleaseCurrentSubTransaction();
	}
	PG_CATCH();
	{
		is_passed_on =
			is_caught != NULL && !is_caught(geterrcode()) && !rp_time_limit_is_exceeded();
		if (!is_passed_on)
			(void) rp_time_limit_stop();
		MemoryContextSwitchTo(context);
		error = CopyErrorData();
		FlushErrorState();
		/*
		 * also before a rethrow: the next handler, such as an EXCEPTION block, rolls back only its
		 * own subtransaction
		 */
		RollbackAndReleaseCurrentSubTransaction();
	}
	PG_END_TRY();
	MemoryContextSwitchTo(context);
	CurrentResourceOwner = owner;
	if (is_passed_on)
		ReThrowError(error);
	return error;
}

/* Return whether there was no ERROR, and free it. */
static bool
has_succeeded(ErrorData *error)
{
	if (error == NULL)
		return true;
	FreeErrorData(error);
	return false;
}

bool
rp_attempt(void (*function)(void *arg), void *arg)
{
	return has_succeeded(rp_attempt_if(function, arg, is_about_data));
}

bool
rp_attempt_on_rows(void (*function)(void *arg), void *arg)
{
	return has_succeeded(rp_attempt_if(function, arg, is_about_rows));
}

bool
rp_attempt_catch_lasting(void (*function)(void *arg), void *arg)
{
	return has_succeeded(rp_attempt_if(function, arg, rp_error_is_lasting));
}

ErrorData *
rp_attempt_any(void (*function)(void *arg), void *arg)
{
	return rp_attempt_if(function, arg, NULL);
}

bool
rp_is_no_cancellation(int sqlerrcode)
{
	return sqlerrcode != ERRCODE_QUERY_CANCELED;
}

/* Error context callback. The server gives these two errors no code of their own. */
static void
race_classify(void *arg)
{
	MemoryContext old;
	ErrorData *error;

	if (geterrcode() != ERRCODE_INTERNAL_ERROR || CritSectionCount > 0)
		return;
	old = MemoryContextSwitchTo(TopMemoryContext);
	error = CopyErrorData();
	MemoryContextSwitchTo(old);
	if (error->message != NULL && (strcmp(error->message, "tuple concurrently updated") == 0 ||
								   strcmp(error->message, "tuple concurrently deleted") == 0))
		(void) errcode(ERRCODE_LOCK_NOT_AVAILABLE);
	FreeErrorData(error);
}

void
rp_catalog_races_reclassify(void)
{
	static ErrorContextCallback callback = {.callback = race_classify};

	Assert(error_context_stack == NULL);
	error_context_stack = &callback;
}
