/*
 * reload.c
 *	  Lets each worker follow the server's configuration.
 *
 * A new worker has the settings that the postmaster had at the fork. The server discards a SIGHUP
 * that arrives soon after that, before any code of ours runs. The worker would keep the old
 * settings until the next reload.
 *
 * So the launcher counts the reloads. A worker that has never got the signal reads the
 * configuration if that count has changed since the worker was registered. It does not read it at
 * each start, because the files can have changes that nobody has asked to load.
 */
#include "postgres.h"

#include <signal.h>

#include "postmaster/interrupt.h"
#include "utils/guc.h"

#include "node/shmem.h"
#include "node/workers/client_defaults.h"
#include "node/workers/reload.h"

#define COUNT_OFFSET (BGW_EXTRALEN - sizeof(uint32))

static bool may_have_missed = false;
static uint32 registered_at; /* RpShared.reloads */

void
rp_reload_prepare(BackgroundWorker *worker)
{
	uint32 reloads = pg_atomic_read_u32(&rp_shared->reloads);

	memcpy(worker->bgw_extra + COUNT_OFFSET, &reloads, sizeof(reloads));
}

void
rp_reload_begin(void)
{
	memcpy(&registered_at, MyBgworkerEntry->bgw_extra + COUNT_OFFSET, sizeof(registered_at));
	may_have_missed = true;
	pqsignal(SIGHUP, SignalHandlerForConfigReload);
}

bool
rp_reload_process(void)
{
	if (!ConfigReloadPending &&
		(!may_have_missed || pg_atomic_read_u32(&rp_shared->reloads) == registered_at))
		return false;
	ConfigReloadPending = may_have_missed = false;
	ProcessConfigFile(PGC_SIGHUP);
	return true;
}

void
rp_reload_announce(void)
{
	rp_client_defaults_publish();
	(void) pg_atomic_fetch_add_u32(&rp_shared->reloads, 1);
	for (int n = 0; n < rp_shared->max_nodes; n++)
	{
		RpNode *node = rp_node_at(n);

		for (int kind = 0; node != NULL && kind < RP_WORKER_KINDS; kind++)
			rp_worker_wake(node, (RpWorkerKind) kind);
	}
}
