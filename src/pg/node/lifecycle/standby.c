/*
 * standby.c
 *	  What the extension does on a standby, and knows after its promotion.
 *
 * A former primary still has the slots of its nodes. No process uses them on a standby, so they
 * would keep all WAL. A worker drops them as soon as the server follows another one. It does not
 * drop them earlier, because Patroni starts a crashed primary as a standby, and promotes it again.
 *
 * Only shared memory says that a server was streaming. The file "promoted" in the folder of the
 * database keeps that across a restart. It contains the timeline, so it does not count for a backup
 * that is restored later.
 */
#include "postgres.h"

#include <unistd.h>

#include "access/xlog.h"
#include "access/xlogrecovery.h"
#include "miscadmin.h"
#include "postmaster/bgworker.h"
#include "replication/slot.h"
#include "replication/walreceiver.h"
#include "tcop/tcopprot.h"
#include "utils/guc.h"

#include "node/lifecycle/standby.h"
#include "node/names.h"
#include "node/status/faults.h"
#include "support/versioned_file.h"
#include "support/wait.h"

#define PROMOTED_FILE "promoted"
#define KEPT_WAL "128MB"
#define LOOK_MS 200
#define RESTART_S 5

/* Return whether a primary has sent WAL to this server since its start. */
static bool
has_streamed(void)
{
	return !XLogRecPtrIsInvalid(((volatile WalRcvData *) WalRcv)->latestWalEnd);
}

void
rp_standby_register(void)
{
	BackgroundWorker worker = {.bgw_name = "replp2p standby",
							   .bgw_type = "replp2p standby",
							   .bgw_flags = BGWORKER_SHMEM_ACCESS,
							   .bgw_start_time = BgWorkerStart_PostmasterStart,
							   .bgw_restart_time = RESTART_S,
							   .bgw_library_name = "replp2p",
							   .bgw_function_name = "rp_standby_main"};
	bool is_standby = access(STANDBY_SIGNAL_FILE, F_OK) == 0;

	if (is_standby)
		RegisterBackgroundWorker(&worker);
	/*
	 * for join/plan/base.c. A slot would be too late for the checkpoint at the end of the recovery
	 */
	if (is_standby || access(BACKUP_LABEL_FILE, F_OK) == 0)
		SetConfigOption("wal_keep_size", KEPT_WAL, PGC_POSTMASTER, PGC_S_DYNAMIC_DEFAULT);
}

/* Wait until this server follows another one. Return false if it is promoted before. */
static bool
primary_await(void)
{
	TimeLineID first = 0;

	while (RecoveryInProgress())
	{
		TimeLineID now;

		(void) GetXLogReplayRecPtr(&now);
		if (has_streamed() || (first != 0 && now != first))
			return true;
		first = now;
		rp_pause(LOOK_MS, RP_WAIT_RETRY);
	}
	return false;
}

void
rp_standby_main(Datum unused)
{
	ListCell *cell;

	pqsignal(SIGTERM, die);
	BackgroundWorkerUnblockSignals();
	if (!primary_await())
		return;
	foreach(cell, rp_slot_databases())
	{
		char name[NAMEDATALEN];

		rp_slot_name(lfirst_oid(cell), name, sizeof(name));
		ReplicationSlotDrop(name, true);
		ereport(LOG, errmsg("dropped replication slot \"%s\", because this server is a standby now",
							name));
	}
}

TimeLineID
rp_timeline(void)
{
	TimeLineID timeline;

	(void) GetFlushRecPtr(&timeline);
	return timeline;
}

typedef struct Promoted
{
	TimeLineID timeline;
	uint32 is_successor;
} Promoted;

/* Return whether the server was promoted, and has not become the node. Fills *promoted if so. */
static bool
promoted_read(RpNode *node, Promoted *promoted)
{
	int n;

	if (!node->resumed || pg_atomic_read_u32(&node->checked_by) != 0)
		return false;
	n = rp_entries_read(node->dboid, PROMOTED_FILE, promoted, sizeof(Promoted), 1);
	if (n == 1 && promoted->timeline == rp_timeline())
		return true;
	promoted->is_successor = n != RP_ENTRIES_DAMAGED;
	/*
	 * An idle primary may have sent nothing, but the port is set only after a connection. Newer
	 * servers clear the port again when they try to reconnect.
	 */
	return (has_streamed() || WalRcv->sender_port != 0) && recoveryTarget == RECOVERY_TARGET_UNSET;
}

bool
rp_was_standby(RpNode *node)
{
	Promoted promoted;

	return promoted_read(node, &promoted);
}

bool
rp_is_successor(RpNode *node)
{
	Promoted promoted;

	return promoted_read(node, &promoted) && promoted.is_successor;
}

void
rp_successor_set(RpNode *node, bool is_successor)
{
	rp_entries_write(node->dboid, PROMOTED_FILE, &(Promoted) {rp_timeline(), is_successor},
					 sizeof(Promoted));
}
