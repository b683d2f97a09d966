/*
 * attempt.h
 *	  Reads or runs what another node has sent, and continues if it does not fit this server.
 */
#ifndef RP_SUPPORT_ATTEMPT_H
#define RP_SUPPORT_ATTEMPT_H

#include "postgres.h"

/*
 * Call a function in a subtransaction, in CurrentMemoryContext. Returns false if it has raised an
 * ERROR that comes from the data, or was canceled because it took too long, and so would fail
 * again. Other errors are passed on. Costs a few microseconds. Must be called in a transaction.
 */
bool rp_attempt(void (*function)(void *arg), void *arg);
/* The same, also for an ERROR because rows violate a constraint. */
bool rp_attempt_on_rows(void (*function)(void *arg), void *arg);
/* The same for any ERROR. Returns it, or NULL if there was none. */
ErrorData *rp_attempt_any(void (*function)(void *arg), void *arg);
/* The same for the errors that is_caught chooses by their code. */
ErrorData *rp_attempt_if(void (*function)(void *arg), void *arg, bool (*is_caught)(int sqlerrcode));

#endif /* RP_SUPPORT_ATTEMPT_H */
