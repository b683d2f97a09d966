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
/* End the session at the next CHECK_FOR_INTERRUPTS(), and send nothing more to the client. */
void rp_session_end_silently(void);
/* End the session at the next CHECK_FOR_INTERRUPTS(), as after a failed write to the client. */
void rp_client_give_up(void);

/*
 * Let a function see each SIGINT and SIGTERM first. The server's handler gets the signal only if
 * the function returns true. A process can have one filter; later calls do nothing.
 */
void rp_signals_filter(bool (*passes)(int signo));
/*
 * The same for a SIGTERM from the postmaster. A worker that is ended by TerminateBackgroundWorker()
 * gets one, too. This filter is independent of the other one.
 */
void rp_shutdown_signal_filter(bool (*passes)(void));
/*
 * Call `watcher` in a signal handler when the postmaster ends this process for a shutdown, also for
 * an immediate one. It is not called for the restart after a crash.
 */
void rp_server_stop_watch(void (*watcher)(void));
/* Let a function see each SIGINT, also that of a lock timeout. Call this once. */
void rp_cancel_watch(void (*watcher)(void));

#endif /* RP_SERVER_INTERRUPTS_H */
