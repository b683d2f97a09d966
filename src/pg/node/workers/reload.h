/*
 * reload.h
 *	  Lets each worker follow the server's configuration.
 */
#ifndef RP_NODE_WORKERS_RELOAD_H
#define RP_NODE_WORKERS_RELOAD_H

#include "postgres.h"

#include "postmaster/bgworker.h"

/* Prepare a worker that is about to be registered. This uses the last bytes of bgw_extra. */
void rp_reload_prepare(BackgroundWorker *worker);
/* Install the handler of SIGHUP in such a worker. Call this before signals are unblocked. */
void rp_reload_begin(void);
/* Read the configuration again if that was requested. Return whether it was. */
bool rp_reload_process(void);
/* Tell the workers that may have missed it about a reload. Called by the launcher. */
void rp_reload_announce(void);

#endif /* RP_NODE_WORKERS_RELOAD_H */
