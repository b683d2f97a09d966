/*
 * check_capture.c
 *	  Checks whether what is written on this node reaches the other nodes.
 */
#include "postgres.h"

#include "access/xlog.h"
#include "miscadmin.h"
#include "replication/slot.h"
#include "utils/pg_lsn.h"

#include "health/checks.h"
#include "log/changelog.h"
#include "node/identity.h"
#include "node/names.h"
#include "node/status/faults.h"
#include "support/directory.h"
#include "support/small_file.h"
#include "wal/wal_read.h"

/* Time for which a commit waits for capture, from which it is reported. */
#define LATE_WARNING_US (10 * USECS_PER_SEC)
#define LATE_CRITICAL_US (USECS_PER_MINUTE)
/* Size of a catalog snapshot, from which it is named as a cause. */
#define MANY_XIDS 5000
/* Amount of WAL that capture has yet to confirm, from which it is reported. */
#define WAL_WARNING_BYTES ((uint64) 1024 * 1024 * 1024)

/* Capture does not start with a damaged log. */
#define DAMAGED_HINT \
	"The server log names the file. Restore it from a backup of this data directory, and restart " \
	"the server. If that is impossible: " RP_REJOIN_HINT

#define BYTES_PER_MB ((uint64) 1024 * 1024)

/*
 * Report a replication slot that is invalidated, or missing though the node had created it. Capture
 * cannot continue then. Returns whether that is so.
 */
static bool
find_lost_slot(RpHealthRun *run)
{
	RpNodeStatus status = run->view->status;
	const char *setting;
	char name[NAMEDATALEN];

	if (!rp_slot_is_lost(run->view->dboid, &setting))
		return false;
	rp_slot_name(run->view->dboid, name, sizeof(name));
	if (setting != NULL)
		rp_found(run, P2P_FOUND_SLOT_INVALID, (RpFacts) {.a = name, .b = setting});
	else if (status == RP_NODE_ACTIVE || status == RP_NODE_CATCHUP || status == RP_NODE_REWINDING ||
			 status == RP_NODE_LEAVING)
		rp_found(run, P2P_FOUND_SLOT_MISSING, (RpFacts) {.a = name});
	else
		return false;
	return true;
}

/* Report a fault at which capture stops after each start. Returns whether there is one. */
static bool
find_stuck(RpHealthRun *run)
{
	RpError error = run->view->workers[RP_WORKER_CAPTURE].last_error;
	uint32 faults = rp_node_faults(run->node);

	rp_error_hide_rows(error.message, error.quotes_rows);
	if ((faults & RP_FAULT_UNGUARDED) != 0)
		rp_found(run, P2P_FOUND_UNGUARDED_WRITES, (RpFacts) {0});
	else if ((faults & RP_FAULT_NO_CAPTURE) != 0)
		rp_found(run, P2P_FOUND_CAPTURE_STUCK, (RpFacts) {.more = rp_because(error.message)});
	else
		return false;
	return true;
}

/* Return a hint if catalog changes slow decoding down (capture/feed.c), or NULL. */
static const char *
catalog_changes_hint(RpNode *node)
{
	uint32 n = pg_atomic_read_u32(&node->progress->snapshot_xids);

	if (n < MANY_XIDS)
		return NULL;
	return psprintf(
		"%u transactions have changed catalogs beside an older, open one. That makes "
		"decoding slow. Find the oldest backend_xid in pg_stat_activity, in any database, "
		"and let that transaction end. Capture must still read the WAL until then. "
		"See also replp2p.stat_capture.",
		n);
}

/* Return a clause that says what capture is working on, or NULL if it is not reading much WAL. */
static const char *
work_describe(RpNode *node, XLogRecPtr flushed)
{
	XLogRecPtr lsn = pg_atomic_read_u64(&node->progress->reading_lsn);
	TransactionId xid = pg_atomic_read_u32(&node->progress->reading_xid);
	uint32 subxacts = pg_atomic_read_u32(&node->progress->reading_subxacts);

	if (XLogRecPtrIsInvalid(lsn))
		return NULL;
	return psprintf("; it is reading the WAL at %X/%X, " UINT64_FORMAT " MB before the end%s%s",
					LSN_FORMAT_ARGS(lsn), (Max(flushed, lsn) - lsn) / BYTES_PER_MB,
					TransactionIdIsValid(xid) ? psprintf(", in transaction %u", xid) : "",
					TransactionIdIsValid(xid) && subxacts > 0
						? psprintf(" with %u subtransactions", subxacts)
						: "");
}

/* Is the replication slot usable, and does capture keep up with the WAL? */
void
rp_check_capture(RpHealthRun *run)
{
	const RpNodeView *view = run->view;
	XLogRecPtr flushed = GetFlushRecPtr(NULL);
	int64 late = rp_view_uncaptured_us(view);
	const char *failure = view->workers[RP_WORKER_CAPTURE].last_error.message;
	const char *work =
		view->workers[RP_WORKER_CAPTURE].pid != 0 ? work_describe(run->node, flushed) : NULL;
	uint64 behind;

	if (rp_is_clone(run->node))
	{
		run->fine = "this clone sends nothing: see the check \"clones\"";
		return;
	}
	if (find_lost_slot(run) || find_stuck(run))
		return;
	if (rp_node_has_fault(run->node, RP_FAULT_NO_LOG))
	{
		run->fine =
			"the replication slot exists; why capture does not continue, the check \"own_log\" "
			"says";
		return;
	}
	if (late >= LATE_WARNING_US)
		rp_found(run, P2P_FOUND_CAPTURE_LATE,
				 (RpFacts) {.number1 = late,
							.since = view->now - late,
							.more = work,
							.hint = catalog_changes_hint(run->node),
							.severity = late >= LATE_CRITICAL_US ? P2P_SEVERITY_CRITICAL
																 : P2P_SEVERITY_WARNING});
	if (!view->capture.ready &&
		(view->status == RP_NODE_CREATING || view->status == RP_NODE_JOINING))
		rp_found(run, P2P_FOUND_SLOT_NOT_YET, (RpFacts) {0});
	else if (!view->capture.ready)
		rp_found(run, P2P_FOUND_CAPTURE_STARTS,
				 (RpFacts) {.more = work != NULL ? work : rp_because(failure)});
	if (view->capture.confirmed_lsn == InvalidXLogRecPtr || view->capture.confirmed_lsn >= flushed)
		return;
	behind = flushed - view->capture.confirmed_lsn;
	if (behind > WAL_WARNING_BYTES)
		rp_found(run, P2P_FOUND_WAL_KEPT,
				 (RpFacts) {.number1 = (int64) (behind / BYTES_PER_MB),
							.more = psprintf(", at %X/%X%s",
											 LSN_FORMAT_ARGS(view->capture.confirmed_lsn),
											 work != NULL ? work : "")});
}

bool
rp_find_no_key(RpHealthRun *run)
{
	if (!rp_node_has_fault(run->node, RP_FAULT_NO_KEY))
		return false;
	rp_found(run, P2P_FOUND_NO_KEY,
			 (RpFacts) {.more = rp_because(rp_file_path(run->node->dboid, RP_KEY_FILE))});
	return true;
}

bool
rp_find_no_log(RpHealthRun *run)
{
	const char *folder = rp_log_folder_lost(run->node->dboid);

	if (!rp_node_has_fault(run->node, RP_FAULT_NO_LOG) ||
		rp_node_has_fault(run->node, RP_FAULT_NO_SLOT))
		return false;
	rp_found(run, P2P_FOUND_NO_LOG,
			 (RpFacts) {.more = folder == NULL ? NULL
											   : psprintf("; there is no folder \"%s\"", folder)});
	return true;
}

/*
 * Is this node's own log missing or damaged? Does a member have transactions of this node that the
 * node itself lacks?
 *
 * After a crash the last few transactions may be missing until capture has decoded their WAL again
 * (capture/batch.c). That is no finding. If they are still missing then, gossip asks for a proof
 * (gossip/restored_watch.c). Until it has one, nobody knows whether the data directory is older
 * than it was, or the member lies. While capture has not read the log, this node does not even know
 * what it has.
 */
void
rp_check_own_log(RpHealthRun *run)
{
	const RpNodeView *view = run->view;
	int teller;
	uint64 told = rp_view_told_seq(view, RP_SELF, &teller);
	uint64 own = view->members[RP_SELF].progress.written_seq;

	if (rp_is_clone(run->node))
	{
		run->fine = "nobody misses what this clone has: see the check \"clones\"";
		return;
	}
	(void) rp_find_no_key(run);
	(void) rp_find_no_log(run);
	if (rp_log_is_suspect(MyDatabaseId, &view->members[RP_SELF].m.origin))
		rp_found(run, P2P_FOUND_LOG_DAMAGED,
				 (RpFacts) {.hint = view->capture.ready ? NULL : DAMAGED_HINT});
	if (rp_node_has_fault(run->node, RP_FAULT_RESTORED))
		rp_found(run, P2P_FOUND_RESTORED, (RpFacts) {0});
	if (told <= own || rp_node_faults(run->node) != 0 ||
		(told <= own + RP_UNSYNCED_BATCHES &&
		 (!view->capture.ready || view->capture.captured_lsn < GetFlushRecPtr(NULL))))
		return;
	rp_found(run, P2P_FOUND_TOLD_MORE,
			 (RpFacts) {.a = view->members[teller].m.name,
						.number1 = (int64) told,
						.number2 = (int64) own,
						.more =
							view->capture.ready
								? NULL
								: ", because the capture worker has not read the change log yet"});
}
