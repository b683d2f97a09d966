/*
 * signals.c
 *	  Handlers that see a signal before the server does.
 *
 * The server sends an error to the client before it aborts the transaction, and ignores SIGTERM
 * meanwhile. So a client that does not read can keep its locks, or its commit, for ever. Apply and
 * the leader rely on SIGTERM to end such a session. So we close its connection, and the write
 * fails. The server treats a client that does not read its rows in the same way.
 *
 * A synchronous commit can send a warning before it becomes visible, and apply may wait for that.
 * So its connection is closed even without SIGTERM.
 */
#include "postgres.h"

#include <sys/socket.h>

#include "miscadmin.h"
#include "storage/ipc.h"
#include "storage/proc.h"
#include "storage/procarray.h"
#include "utils/timeout.h"
#include "utils/timestamp.h"
#include "utils/wait_event.h"

#include "support/signals.h"

/* A session that is to end, or commits, checks at this interval whether its client keeps it. */
#define LOOK_MS 1000

static struct sigaction on_termination;
static TimeoutId looking = MAX_TIMEOUTS; /* valid after rp_stuck_client_watch() */

void
rp_signal_filter_install(int signo, RpSignalFilter filter, struct sigaction *next)
{
	struct sigaction action = {.sa_sigaction = filter, .sa_flags = SA_RESTART | SA_SIGINFO};

	sigemptyset(&action.sa_mask);
	/* two calls, because the filter can run before the second one returns */
	if (sigaction(signo, NULL, next) != 0 || sigaction(signo, &action, NULL) != 0)
		elog(FATAL, "could not install a signal handler: %m");
}

void
rp_signal_forward(const struct sigaction *next, int signo, siginfo_t *info, void *context)
{
	if ((next->sa_flags & SA_SIGINFO) != 0)
		next->sa_sigaction(signo, info, context);
	else if (next->sa_handler != SIG_IGN && next->sa_handler != SIG_DFL)
		next->sa_handler(signo);
}

static bool
waits_for_client(const volatile PGPROC *process)
{
	return process != NULL && process->wait_event_info == WAIT_EVENT_CLIENT_WRITE;
}

bool
rp_client_is_stuck(pid_t pid)
{
	return waits_for_client(BackendPidGetProc(pid));
}

void
rp_stuck_client_disconnect(void)
{
	int saved_errno = errno;

	/* the socket is the first field of a Port, whose header would need those of Kerberos */
	if (MyProcPort != NULL && waits_for_client(MyProc))
		(void) shutdown(*(const pgsocket *) MyProcPort, SHUT_RDWR);
	errno = saved_errno;
}

static void
termination_filter(int signo, siginfo_t *info, void *context)
{
	rp_stuck_client_disconnect();
	rp_signal_forward(&on_termination, signo, info, context);
}

void
rp_stuck_client_watch(void)
{
	rp_signal_filter_install(SIGTERM, termination_filter, &on_termination);
	looking = RegisterTimeout(USER_TIMEOUT, rp_stuck_client_disconnect);
}

static void
looking_begin(void)
{
	if (looking != MAX_TIMEOUTS)
		enable_timeout_every(looking, TimestampTzPlusMilliseconds(GetCurrentTimestamp(), LOOK_MS),
							 LOOK_MS);
}

void
rp_stuck_client_message(const ErrorData *error)
{
	if (error->elevel == FATAL || ProcDiePending)
		looking_begin();
}

void
rp_stuck_client_commit(bool begins)
{
	if (begins)
		looking_begin();
	else if (looking != MAX_TIMEOUTS && get_timeout_active(looking) && !ProcDiePending &&
			 !proc_exit_inprogress)
		disable_timeout(looking, false);
}
