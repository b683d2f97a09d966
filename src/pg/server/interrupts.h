/*
 * interrupts.h
 *	  Raises, withdraws and filters the requests to cancel a statement or to end the session.
 */
#ifndef RP_SERVER_INTERRUPTS_H
#define RP_SERVER_INTERRUPTS_H

#include "postgres.h"

/* A signal handler may call these four. */

/* Cancel the current statement at the next CHECK_FOR_INTERRUPTS(). */
void rp_cancel_request(void);
/* Forget a request to cancel that has not taken effect yet. */
void rp_cancel_withdraw(void);
/* Send no more errors or notices to the client. */
void rp_client_output_end(void);
/* The same, and end the session at the next CHECK_FOR_INTERRUPTS(). */
void rp_session_end_silently(void);

/*
 * Let a function see each SIGINT and SIGTERM first. The server's handler gets the signal only if
 * the function returns true. A process can have one filter; later calls do nothing.
 */
void rp_signals_filter(bool (*passes)(int signo));

#endif /* RP_SERVER_INTERRUPTS_H */
