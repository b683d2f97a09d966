/*
 * attempt.h
 *	  Processes data or commands from another node in a subtransaction, so that the caller can
 *	  continue if this server rejects them.
 */
#ifndef RP_SUPPORT_ATTEMPT_H
#define RP_SUPPORT_ATTEMPT_H

#include "postgres.h"

/*
 * Call a function in a subtransaction, in CurrentMemoryContext. Returns false after an ERROR that
 * would recur on a retry: one that the data caused, or a cancellation by the time limit
 * (time_limit.h). Other errors are rethrown. Costs a few microseconds. Must be called in a
 * transaction.
 */
bool rp_attempt(void (*function)(void *arg), void *arg);
/* Like rp_attempt(), but also catch violations of constraints. */
bool rp_attempt_on_rows(void (*function)(void *arg), void *arg);
/* Like rp_attempt(), but catch any ERROR. Returns the error, or NULL if there was none. */
ErrorData *rp_attempt_any(void (*function)(void *arg), void *arg);
/*
 * Like rp_attempt_any(), but catch only timeouts and the errors for which is_caught returns true.
 */
ErrorData *rp_attempt_if(void (*function)(void *arg), void *arg, bool (*is_caught)(int sqlerrcode));

#endif /* RP_SUPPORT_ATTEMPT_H */
