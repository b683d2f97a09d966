/*
 * write.c
 *	  Transactions in which a join writes to this database.
 *
 * These transactions have the replication origin RP_COPY_ORIGIN (copy.c says why), and can begin
 * only while the node is joining.
 */
#include "postgres.h"

#include "access/transam.h"
#include "access/xact.h"
#include "executor/spi.h"
#include "miscadmin.h"
#include "replication/origin.h"
#include "utils/guc.h"
#include "utils/snapmgr.h"

#include "conflict/writing.h"
#include "join/write.h"
#include "node/local_node.h"
#include "node/names.h"
#include "node/workers/worker.h"
#include "query/catalog.h"
#include "query/spare_locks.h"
#include "server/compat_origins.h"
#include "support/own_lock.h"
#include "support/usual_settings.h"
#include "versions/xid_versions.h"

/* Memory for building an index, or for a query, unless maintenance_work_mem is greater. */
#define LEAST_MEMORY_KB (256 * 1024)

static void settings_pin(void);
static void joining_required(void);

/* Let the rest of the one transaction see its changes so far, as a new transaction would. */
static void
write_continue(void)
{
	CommandCounterIncrement();
	UpdateActiveSnapshotCommandId();
}

void
rp_join_write_begin(RpJoin *join)
{
	if (join->is_one_write)
	{
		settings_pin(); /* a script of pg_dump changes some */
		write_continue();
		return;
	}
	Assert(!IsTransactionState());
	StartTransactionCommand();
	join->settings_level = NewGUCNestLevel();
	settings_pin();
	replorigin_session_origin = RP_COPY_ORIGIN;
	replorigin_session_origin_lsn = (XLogRecPtr) Max(join->stamp, 1);
	replorigin_session_origin_timestamp = GetCurrentTimestamp();
	joining_required();
	/* our commits do not wake capture, and its slot keeps the WAL that it has not read */
	rp_worker_wake(join->node, RP_WORKER_CAPTURE);
	PushActiveSnapshot(GetTransactionSnapshot());
}

void
rp_join_write_commit(RpJoin *join)
{
	if (join->is_one_write)
	{
		static int calls = RP_SPARE_LOCKS_CALLS;

		write_continue();
		rp_spare_locks_release(&calls);
		MemoryContextSwitchTo(join->memory);
		return;
	}
	AtEOXact_GUC(false, join->settings_level);
	rp_join_versions_enter();
	PopActiveSnapshot();
	CommitTransactionCommand();
	replorigin_session_origin = InvalidRepOriginId;
	MemoryContextSwitchTo(join->memory);
}

void
rp_join_one_write_begin(RpJoin *join)
{
	rp_join_write_begin(join);
	join->is_one_write = true;
	MemoryContextSwitchTo(join->memory);
}

void
rp_join_one_write_commit(RpJoin *join)
{
	join->is_one_write = false;
	rp_join_write_commit(join);
}

void
rp_join_one_write_abort(RpJoin *join)
{
	join->is_one_write = false;
	rp_writing_abort();
	MemoryContextSwitchTo(join->memory);
}

/* Pin the settings on which the meaning and the speed of the statements depend. */
static void
settings_pin(void)
{
	const char *const settings[][2] = {
		{"session_replication_role", "replica"},
		{"standard_conforming_strings", "on"},
		{"check_function_bodies", "off"},
		{"row_security", "off"},
		{"lc_monetary", "C"},
		{"default_tablespace", ""},
		{"maintenance_work_mem", psprintf("%dkB", Max(LEAST_MEMORY_KB, maintenance_work_mem))},
		{"work_mem", psprintf("%dkB", Max(LEAST_MEMORY_KB, maintenance_work_mem))},
		{"max_parallel_maintenance_workers", psprintf("%d", rp_join_workers)},
	};

	/* GUC_ACTION_SAVE must not follow a SET of pg_dump's script on the same level */
	for (size_t i = 0; i < lengthof(settings); i++)
		(void) set_config_option(settings[i][0], settings[i][1], PGC_SUSET, PGC_S_SESSION,
								 GUC_ACTION_LOCAL, true, 0, false);
	rp_usual_settings_take();
}

/*
 * ERROR if leave_group() was called during the join. Also locks the plan, so that no other
 * transaction can drop it before this one ends.
 */
static void
joining_required(void)
{
	RpCatalog catalog;

	rp_catalog_open(&catalog);
	rp_own_lock(RP_LOCK_JOIN, RP_SHARED);
	if (!rp_status_copies(rp_local_node_status()))
		ereport(ERROR, errcode(ERRCODE_OBJECT_NOT_IN_PREREQUISITE_STATE),
				errmsg("this node is no longer joining"),
				errhint("Call replp2p.join_group() to join again."));
	rp_catalog_close(&catalog);
}

void
rp_join_versions_enter(void)
{
	RpVersionEntry copied = {RP_SLOT_COPIED, 1, 1};
	FullTransactionId top = GetTopFullTransactionId();
	TransactionId *children;
	int nchildren = xactGetCommittedChildren(&children);

	Assert(rp_join_is_writing());
	rp_versions_put(U64FromFullTransactionId(top), &copied);
	for (int i = 0; i < nchildren; i++)
		rp_versions_put(U64FromFullTransactionId(top) +
							(uint32) (children[i] - XidFromFullTransactionId(top)),
						&copied);
	rp_versions_sync();
}
