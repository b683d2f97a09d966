/*
 * signals.h
 *	  Handlers that see a signal before the server does.
 */
#ifndef RP_SUPPORT_SIGNALS_H
#define RP_SUPPORT_SIGNALS_H

#include "postgres.h"

#include <signal.h>

typedef void (*RpSignalFilter)(int signo, siginfo_t *info, void *context);

/* Install a handler, and store the former one in *next. FATAL if that fails. */
void rp_signal_filter_install(int signo, RpSignalFilter filter, struct sigaction *next);
/* Pass a signal on to that former handler. */
void rp_signal_forward(const struct sigaction *next, int signo, siginfo_t *info, void *context);

/* Return whether a process waits until its client reads. */
bool rp_client_is_stuck(pid_t pid);
/* If this process does, close its connection. Safe in a signal handler. */
void rp_stuck_client_disconnect(void);
/* Let SIGTERM do that, for the life of this session. */
void rp_stuck_client_watch(void);
/* Log hook: do the same if a message that is sent after the SIGTERM gets stuck. */
void rp_stuck_client_message(const ErrorData *error);
/* Call this when a synchronous commit begins, and when it has ended. */
void rp_stuck_client_commit(bool begins);

#endif /* RP_SUPPORT_SIGNALS_H */
