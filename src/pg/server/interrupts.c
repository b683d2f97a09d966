/*
 * interrupts.c
 *	  Raises, withdraws and filters the requests to cancel a statement or to end the session.
 *
 * Relies on: StatementCancelHandler() and die() in PostgreSQL's postgres.c only set flags, and a
 * session installs them once. ProcessInterrupts() there, and SyncRepWaitForLSN() in
 * PostgreSQL's syncrep.c, act on nothing but these flags. The postmaster itself sends the SIGTERM
 * of a shutdown, and then waits for its children without a time limit. LockTimeoutHandler() in
 * PostgreSQL's postinit.c raises SIGINT.
 *
 * If a server differs: replp2p.change_timeout does not end a function (support/time_limit.c). A
 * client can end the wait of a leader's commit, which is then visible before it is chosen
 * (leader/commit.c). A fast shutdown leaves the last commits unsent (node/lifecycle/shutdown.c).
 * Workers queue again and again behind old transactions (query/old_blockers.c).
 *
 * Test: "interrupts" in t/server/private_state.pl. t/leader/lost.pl and t/node/shutdown.pl test the
 * filters.
 */
#include "postgres.h"

#include <signal.h>

#include "miscadmin.h"
#include "storage/latch.h"
#include "storage/pmsignal.h"
#include "tcop/tcopprot.h"

#include "server/interrupts.h"

static bool (*volatile filter)(int signo) = NULL;
static bool (*volatile shutdown_filter)(void) = NULL;
static void (*volatile cancel_watcher)(void) = NULL;
static void (*volatile stop_watcher)(void) = NULL;
/* The handlers that were installed before ours. */
static struct sigaction on_cancel;
static struct sigaction on_termination;
static struct sigaction on_shutdown;
static struct sigaction on_watched_cancel;
static struct sigaction on_watched_stop;
static struct sigaction on_watched_quit;

void
rp_cancel_request(void)
{
	QueryCancelPending = true;
	InterruptPending = true;
	SetLatch(MyLatch);
}

void
rp_cancel_withdraw(void)
{
	QueryCancelPending = false;
}

void
rp_session_end_silently(void)
{
	whereToSendOutput = DestNone;
	ProcDiePending = true;
	InterruptPending = true;
	SetLatch(MyLatch);
}

void
rp_client_give_up(void)
{
	ClientConnectionLost = true;
	InterruptPending = true;
	SetLatch(MyLatch);
}

static void
signal_pass(const struct sigaction *next, int signo, siginfo_t *info, void *context)
{
	if ((next->sa_flags & SA_SIGINFO) != 0)
		next->sa_sigaction(signo, info, context);
	else if (next->sa_handler != SIG_IGN && next->sa_handler != SIG_DFL)
		next->sa_handler(signo);
}

static void
signal_handle(int signo, siginfo_t *info, void *context)
{
	if (filter(signo))
		signal_pass(signo == SIGINT ? &on_cancel : &on_termination, signo, info, context);
}

static void
shutdown_handle(int signo, siginfo_t *info, void *context)
{
	if (info->si_pid != PostmasterPid || shutdown_filter())
		signal_pass(&on_shutdown, signo, info, context);
}

/* Let a handler see a signal first, and store the former handler in *next. */
static void
handler_install(int signo, void (*handler)(int, siginfo_t *, void *), struct sigaction *next)
{
	struct sigaction action = {.sa_sigaction = handler, .sa_flags = SA_RESTART | SA_SIGINFO};

	sigemptyset(&action.sa_mask);
	/* two calls, because the handler can run before the second one returns */
	if (sigaction(signo, NULL, next) != 0 || sigaction(signo, &action, NULL) != 0)
		elog(FATAL, "could not install a signal handler: %m");
}

void
rp_signals_filter(bool (*passes)(int signo))
{
	if (filter != NULL)
		return;
	filter = passes;
	handler_install(SIGINT, signal_handle, &on_cancel);
	handler_install(SIGTERM, signal_handle, &on_termination);
}

void
rp_shutdown_signal_filter(bool (*passes)(void))
{
	if (shutdown_filter != NULL)
		return;
	shutdown_filter = passes;
	handler_install(SIGTERM, shutdown_handle, &on_shutdown);
}

static void
cancel_handle(int signo, siginfo_t *info, void *context)
{
	cancel_watcher();
	signal_pass(&on_watched_cancel, signo, info, context);
}

void
rp_cancel_watch(void (*watcher)(void))
{
	Assert(cancel_watcher == NULL);
	cancel_watcher = watcher;
	handler_install(SIGINT, cancel_handle, &on_watched_cancel);
}

static void
stop_handle(int signo, siginfo_t *info, void *context)
{
	if (signo == SIGTERM ? info->si_pid == PostmasterPid : GetQuitSignalReason() == PMQUIT_FOR_STOP)
		stop_watcher();
	signal_pass(signo == SIGTERM ? &on_watched_stop : &on_watched_quit, signo, info, context);
}

void
rp_server_stop_watch(void (*watcher)(void))
{
	Assert(stop_watcher == NULL);
	stop_watcher = watcher;
	handler_install(SIGTERM, stop_handle, &on_watched_stop);
	handler_install(SIGQUIT, stop_handle, &on_watched_quit);
}
