/*
 * attempt.h
 *	  Processes data or commands from another node in a subtransaction, so that the caller can
 *	  continue if this server rejects them.
 */
#ifndef RP_SUPPORT_ATTEMPT_H
#define RP_SUPPORT_ATTEMPT_H

#include "postgres.h"

/*
 * Call function(arg) in a subtransaction, in CurrentMemoryContext, and return whether it succeeded.
 * Returns false after an ERROR that the data caused, or after a cancellation by the time limit
 * (time_limit.h). A retry would fail in the same way. Other errors are rethrown.
 *
 * Costs a few microseconds. Must be called in a transaction.
 */
bool rp_attempt(void (*function)(void *arg), void *arg);
/*
 * Call function(arg) in a subtransaction, and return whether it succeeded. This catches the same
 * errors as rp_attempt(), and also violations of constraints.
 */
bool rp_attempt_on_rows(void (*function)(void *arg), void *arg);
/*
 * Call function(arg) in a subtransaction, and return whether it succeeded. This catches all errors
 * but those that come from a resource, a lock or a cancellation.
 */
bool rp_attempt_catch_lasting(void (*function)(void *arg), void *arg);
/*
 * Call function(arg) in a subtransaction, and catch any ERROR. Returns a copy of the error in
 * CurrentMemoryContext, or NULL if there was none.
 */
ErrorData *rp_attempt_any(void (*function)(void *arg), void *arg);
/*
 * Call function(arg) in a subtransaction. Catch an ERROR if is_caught() returns true for its
 * SQLSTATE, or if the time limit (time_limit.h) was exceeded. Other errors are rethrown. Returns a
 * copy of the caught error in CurrentMemoryContext, or NULL if there was none.
 */
ErrorData *rp_attempt_if(void (*function)(void *arg), void *arg, bool (*is_caught)(int sqlerrcode));

/* For rp_attempt_if(): catch all errors but a cancellation. */
bool rp_is_no_cancellation(int sqlerrcode);

/*
 * SQLSTATE of a timeout in a wait for capture, while rp_waits_limit() has set a limit for such
 * waits. The error never reaches a client.
 */
#define RP_CAPTURE_IS_LATE MAKE_SQLSTATE('5', '5', 'P', '9', '9')
/* SQLSTATE with which apply interrupts a long reading of a log (versions/key_versions.h). */
#define RP_LOG_IS_LONG MAKE_SQLSTATE('5', '5', 'P', '9', '8')
/* SQLSTATE of guard/reads.c and schema/late_rows/unseen_rows.c. Its class is "feature not
 * supported". */
#define RP_ROWS_ARE_INCOMPLETE MAKE_SQLSTATE('0', 'A', 'P', '0', '1')

/* Return whether apply has only given way to other work, and can try again at once. */
static inline bool
rp_error_is_pause(int sqlerrcode)
{
	return sqlerrcode == RP_CAPTURE_IS_LATE || sqlerrcode == RP_LOG_IS_LONG;
}

/* Return whether a later attempt would probably raise the same ERROR. */
bool rp_error_is_lasting(int sqlerrcode);

/*
 * From now on, an ERROR about a concurrent update of a catalog row has the code of a lock timeout.
 * Every role can cause one, because GRANT takes no lock. Call this once, when a worker starts.
 */
void rp_catalog_races_reclassify(void);

#endif /* RP_SUPPORT_ATTEMPT_H */
