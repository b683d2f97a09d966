/*
 * pool_worker.c
 *	  The process of a parallel worker. It runs the tasks that pool.c puts into its mailbox.
 */
#include "postgres.h"

#include "access/xact.h"
#include "executor/instrument.h"
#include "miscadmin.h"
#include "pgstat.h"
#include "storage/ipc.h"
#include "utils/guc.h"
#include "utils/memutils.h"

#include "apply/group/activity.h"
#include "apply/group/commit_group.h"
#include "apply/group/pool_worker.h"
#include "node/workers/reload.h"
#include "node/workers/worker.h"
#include "rights/actor.h"
#include "rows/key_notes.h"
#include "server/callbacks.h"
#include "server/compat_executor.h"
#include "support/wait.h"
#include "versions/key_index.h"
#include "versions/xid_versions.h"

#define IDLE_WAIT_MS 2000
/* A slower function is left to the apply worker, which reports it (overdue.c). */
#define FUNCTION_MS 1000

/* Exit callback. It runs before the server aborts the transaction. */
static void
origin_forget(int code, Datum arg)
{
	rp_apply_origin_forget();
}

static RpMailbox *
process_open(Oid dboid)
{
	dsm_handle handle;
	dsm_segment *segment;
	RpMailbox *mailbox;

	memcpy(&handle, MyBgworkerEntry->bgw_extra, sizeof(handle));
	if ((segment = dsm_attach(handle)) == NULL)
		proc_exit(0);
	mailbox = dsm_segment_address(segment);
	mailbox->has_process = true;
	(void) rp_worker_open_helper(dboid, RP_POOL_ROLE);
	rp_before_exit(origin_forget, (Datum) 0);
	rp_owners_limit_to(FUNCTION_MS);
	rp_owners_keep_session_user();
	mailbox->latch = MyLatch;
	pg_memory_barrier();
	return mailbox;
}

static void
task_run(RpMailbox *mailbox, void (*run)(RpMailbox *mailbox))
{
	int64 read_us = rp_read_time_us();
	int64 reads = pgBufferUsage.shared_blks_read;

	rp_set_relocate(&mailbox->set);
	PG_TRY();
	{
		run(mailbox);
	}
	PG_CATCH();
	{
		rp_commit_group_abort(TopMemoryContext);
	}
	PG_END_TRY();
	rp_apply_origin_release();
	mailbox->read_us = rp_read_time_us() - read_us;
	mailbox->reads = pgBufferUsage.shared_blks_read - reads;
	while (!rp_task_advance(mailbox, rp_task_state(mailbox), RP_TASK_NONE))
		continue;
	(void) pgstat_report_stat(false);
}

void
rp_pool_serve(Datum dboid, void (*run)(RpMailbox *mailbox))
{
	RpMailbox *mailbox = process_open(DatumGetObjectId(dboid));
	RpTaskState state;

	rp_notes_are_wanted = true;
	while ((state = rp_task_state(mailbox)) != RP_TASK_DISMISSED)
	{
		(void) rp_reload_process();
		SetCurrentStatementStartTimestamp(); /* for xact_start in pg_stat_activity */
		rp_apply_report_active(state != RP_TASK_NONE);
		if (state == RP_TASK_NONE)
			rp_pause(IDLE_WAIT_MS, RP_WAIT_PARALLEL_MAIN);
		else
			task_run(mailbox, run);
	}
	proc_exit(0);
}
