/*
 * check_node.c
 *	  Checks of the node itself and its processes.
 */
#include "postgres.h"

#include <sys/stat.h>
#include <sys/statvfs.h>

#include "access/xlog.h"
#include "access/xlog_internal.h"
#include "miscadmin.h"
#include "storage/fd.h"
#include "utils/timestamp.h"

#include "health/checks.h"
#include "health/kinds.h"
#include "membership/leave.h"
#include "node/lifecycle/blockers.h"
#include "node/lifecycle/launcher.h"
#include "node/lifecycle/standby.h"
#include "node/names.h"
#include "node/progress/leadership.h"
#include "node/status/faults.h"
#include "node/status/maintenance.h"
#include "node/subjects/join_progress.h"
#include "node/workers/worker.h"
#include "rejoin/automatic.h"
#include "server/compat_origins.h"
#include "support/directory.h"
#include "support/error_text.h"
#include "support/settings.h"
#include "support/small_file.h"

/* How long the last error of a worker is reported. */
#define RECENT_ERROR_US (USECS_PER_HOUR)
/* Time without a sign of life after which a worker that should be running is reported. */
#define SILENT_US (USECS_PER_MINUTE)
/* Size of the change logs, in percent of replp2p.max_log_size, from which it is reported. */
#define LOG_WARNING_PERCENT 80
/*
 * A member that is down for less than this multiple of replp2p.dead_after may just be restarting.
 */
#define DOWN_FOR_LONG 30
/* Time until the disk is full from which that is reported. */
#define FULL_WARNING_US (7 * USECS_PER_DAY)
#define FULL_CRITICAL_US USECS_PER_DAY

/* The server creates a file NAME.ready here when a WAL file can be archived. */
#define ARCHIVE_STATUS XLOGDIR "/archive_status"
/* Age from which such a file is reported. After a failure, the archiver can pause for a minute. */
#define ARCHIVE_LATE_US (5 * USECS_PER_MINUTE)

/* Age from which a transaction is reported as the reason why a node does not leave. */
#define LONG_WRITER_US USECS_PER_SEC

#define LEAVING_HINT \
	"The node waits until all members have its changes. " \
	"It has left when replp2p.stat_members is empty here."

#define BYTES_PER_MB ((uint64) 1024 * 1024)

/* Copy an error from shared memory, as far as the user may see it. */
static RpError
error_copy(LWLock *lock, const RpError *shared)
{
	RpError copy;

	LWLockAcquire(lock, LW_SHARED);
	copy = *shared;
	LWLockRelease(lock);
	rp_error_hide(&copy);
	return copy;
}

/* Report a node that joins its group again without a call, or a standby that does not. */
static void
find_rejoin(RpHealthRun *run)
{
	RpNode *node = run->node;
	RpError error = error_copy(&node->join->lock, &node->join->last_error);
	bool has_hint = error.message[0] != '\0' && error.hint[0] != '\0';

	if (rp_auto_rejoin_is_due(node))
		rp_found(run, P2P_FOUND_REJOINS,
				 (RpFacts) {.more = rp_because(error.message),
							.hint = has_hint ? error.hint : NULL});
	else if (rp_was_standby(node))
		rp_found(run, P2P_FOUND_PROMOTED, (RpFacts) {.more = rp_because(error.message)});
}

void
rp_check_start(RpHealthRun *run)
{
	RpNode *node = run->node;
	RpError error;

	find_rejoin(run);
	if (rp_was_standby(node) || rp_find_no_key(run) || rp_find_no_log(run))
		return;
	error = error_copy(&node->lock, &node->workers[RP_WORKER_GOSSIP].last_error);
	if (error.message[0] == '\0')
		rp_found(run, P2P_FOUND_STARTING, (RpFacts) {0});
	else
		rp_found(run, P2P_FOUND_START_FAILS,
				 (RpFacts) {.more = rp_because(error.message), .since = error.at});
}

/* Describe the transaction that keeps this node from joining or leaving; NULL if there is none. */
static const char *
awaited_transaction(RpNode *node, RpNodeStatus status)
{
	char waits_for[sizeof(node->join->waits_for)];
	int pid = status == RP_NODE_LEAVING ? rp_leave_writer(GetCurrentTimestamp() - LONG_WRITER_US)
										: rp_blocker_of_join(node);

	if (pid < 0)
		return ", and it waits for a prepared transaction";
	if (pid > 0)
		return psprintf(", and it waits for the transaction of process %d", pid);
	LWLockAcquire(&node->join->lock, LW_SHARED);
	strlcpy(waits_for, node->join->waits_for, sizeof(waits_for));
	LWLockRelease(&node->join->lock);
	return waits_for[0] != '\0' ? psprintf(", and it waits for %s", waits_for) : NULL;
}

/* Is the node active? */
void
rp_check_ready(RpHealthRun *run)
{
	RpNode *node = run->node;
	RpNodeStatus status = run->view->status;
	TimestampTz since = run->view->status_since;
	RpError error = error_copy(&node->join->lock, &node->join->last_error);
	bool fails = error.message[0] != '\0';
	const char *hint = fails && error.hint[0] != '\0' ? error.hint : NULL;

	find_rejoin(run);
	if (rp_is_in_maintenance(node))
		rp_found(run, P2P_FOUND_MAINTENANCE, (RpFacts) {0});
	if (status == RP_NODE_ACTIVE || status == RP_NODE_REWINDING)
		return; /* check_leader.c reports the second */
	if (status == RP_NODE_EVICTED)
		rp_found(run, P2P_FOUND_EVICTED, (RpFacts) {.since = since});
	else if (status == RP_NODE_JOINING && fails)
		rp_found(run, P2P_FOUND_JOIN_FAILS,
				 (RpFacts) {.more = rp_because(error.message), .hint = hint, .since = since});
	else
		rp_found(run, P2P_FOUND_NOT_ACTIVE,
				 (RpFacts) {.a = rp_node_status_name(status),
							.more = awaited_transaction(node, status),
							.since = since,
							.hint = status == RP_NODE_LEAVING ? LEAVING_HINT : NULL});
}

/* The beginning and the end of a rewind start two workers. */
static bool
is_starting(const RpHealthRun *run, int kind)
{
	return (kind == RP_WORKER_APPLY || kind == RP_WORKER_JOIN) && rp_election_runs(run->node) &&
		   run->view->now - run->view->status_since < 2 * USECS_PER_SEC;
}

/* Has a worker exited for a reason that another check reports? */
static bool
end_is_explained(const RpHealthRun *run, int kind)
{
	if (kind != RP_WORKER_CAPTURE)
		return rp_log_folder_lost(run->node->dboid) != NULL;
	return rp_is_clone(run->node) || rp_node_has_fault(run->node, RP_FAULT_NO_SLOT) ||
		   rp_node_has_fault(run->node, RP_FAULT_NO_LOG);
}

/* Are the launcher and all workers of the node running, and does gossip do its work? */
void
rp_check_workers(RpHealthRun *run)
{
	const RpNodeView *view = run->view;
	int64 published_us = view->members[RP_SELF].contact.heard_us;
	pid_t launcher;

	LWLockAcquire(&rp_shared->lock, LW_SHARED);
	launcher = rp_shared->launcher_pid;
	LWLockRelease(&rp_shared->lock);
	if (launcher == 0)
		rp_found(run, P2P_FOUND_NO_LAUNCHER, (RpFacts) {0});

	/* the health worker has a check of its own, rp_check_report() */
	for (int kind = 0; kind < RP_WORKER_KINDS; kind++)
	{
		if (kind == RP_WORKER_HEALTH || !rp_worker_is_wanted(view->status, kind) ||
			view->workers[kind].pid != 0 || is_starting(run, kind))
			continue;
		if (end_is_explained(run, kind))
			run->fine =
				"all other workers are running; why the capture worker is not, another check says";
		else
			rp_found(run, P2P_FOUND_NO_WORKER, (RpFacts) {.a = rp_worker_name(kind)});
	}

	/* it publishes a state at least each quarter of replp2p.dead_after */
	if (view->status == RP_NODE_ACTIVE && published_us != 0 &&
		view->workers[RP_WORKER_GOSSIP].pid != 0 &&
		view->now_us - published_us > SILENT_US + (int64) rp_dead_after_s * USECS_PER_SEC)
		rp_found(run, P2P_FOUND_GOSSIP_LATE,
				 (RpFacts) {.number1 = view->now_us - published_us,
							.since = rp_view_time(view, published_us)});
}

/* Has a worker failed within the last hour? */
void
rp_check_worker_errors(RpHealthRun *run)
{
	const RpNodeView *view = run->view;

	for (int kind = 0; kind < RP_WORKER_KINDS; kind++)
	{
		const RpWorkerEntry *worker = &view->workers[kind];

		if (worker->last_error.message[0] != '\0' &&
			view->now - worker->last_error.at <= RECENT_ERROR_US && !end_is_explained(run, kind))
			rp_found(run, P2P_FOUND_WORKER_FAILED,
					 (RpFacts) {.a = rp_worker_name(kind),
								.number1 = worker->restarts,
								.since = worker->last_error.at,
								.more = rp_because(worker->last_error.message)});
	}
}

/* Are there enough replication origins? Apply fails for a peer that has none. */
void
rp_check_origins(RpHealthRun *run)
{
	int needed = 1;

	for (int slot = 0; slot < run->view->nmembers; slot++)
		needed += rp_is_peer(run->view, slot);
	if (needed > rp_max_origins)
		rp_found(run, P2P_FOUND_FEW_ORIGINS,
				 (RpFacts) {.number1 = rp_max_origins,
							.number2 = needed,
							.severity = needed - 1 > rp_max_origins ? P2P_SEVERITY_CRITICAL
																	: P2P_SEVERITY_WARNING});
}

/*
 * Report when the disk will be full, because a member is down and the logs are kept for it. kept:
 * their bytes.
 */
static void
find_full_disk(RpHealthRun *run, int laggard, uint64 kept)
{
	const RpNodeView *view = run->view;
	TimestampTz seen = rp_view_last_seen(view, laggard);
	int64 down_us = view->now - seen;
	struct statvfs disk;
	double full_us;

	if (rp_view_member_state(view, laggard) != RP_STATE_UNREACHABLE || seen == 0 ||
		down_us < DOWN_FOR_LONG * (int64) rp_dead_after_s * USECS_PER_SEC || kept == 0 ||
		statvfs(rp_file_path(view->dboid, RP_LOG_FOLDER), &disk) != 0)
		return;
	full_us = (double) disk.f_bavail * (double) disk.f_frsize / (double) kept * (double) down_us;
	if (full_us < FULL_WARNING_US)
		rp_found(run, P2P_FOUND_DISK_FILLS,
				 (RpFacts) {.a = view->members[laggard].m.name,
							.since = seen,
							.number1 = (int64) full_us / USECS_PER_SEC * USECS_PER_SEC,
							.number2 = (int64) (kept / BYTES_PER_MB),
							.severity = full_us < FULL_CRITICAL_US ? P2P_SEVERITY_CRITICAL
																   : P2P_SEVERITY_WARNING});
}

/* Are the change logs near their limit, and which member keeps them from being trimmed? */
void
rp_check_log_size(RpHealthRun *run)
{
	const RpNodeView *view = run->view;
	uint64 limit = (uint64) rp_max_log_size_mb * BYTES_PER_MB;
	uint64 bytes = rp_view_log_bytes(view);
	uint64 kept;
	int laggard = rp_view_greatest_laggard(view, &kept);
	RpMemberState state = laggard > RP_SELF ? rp_view_member_state(view, laggard) : RP_STATE_ACTIVE;
	RpFacts facts = {.number1 = (int64) (bytes / BYTES_PER_MB),
					 .number2 = rp_max_log_size_mb,
					 .severity = bytes > limit ? P2P_SEVERITY_CRITICAL : P2P_SEVERITY_WARNING};

	if (laggard > RP_SELF)
		find_full_disk(run, laggard, kept);
	if (bytes * 100 < limit * LOG_WARNING_PERCENT)
		return;
	/*
	 * the hint says to evict the member if it is gone, so it must not be about one that is joining
	 * again
	 */
	if (state == RP_STATE_UNREACHABLE)
		facts.a = view->members[laggard].m.name;
	else if (laggard > RP_SELF)
		facts.more =
			psprintf(", kept for node %s (%s)", rp_name_quoted(view->members[laggard].m.name),
					 rp_member_state_name(state));
	rp_found(run, state == RP_STATE_UNREACHABLE ? P2P_FOUND_LOG_SIZE_HELD : P2P_FOUND_LOG_SIZE,
			 facts);
}

/*
 * Does a WAL file wait too long for the archiver? pg_stat_archiver cannot tell: it counts no
 * failure if the command is empty, is not found, is killed, or hangs.
 */
void
rp_check_archive(RpHealthRun *run)
{
	RpFacts oldest = {.since = GetCurrentTimestamp() - ARCHIVE_LATE_US};
	const struct dirent *entry;
	DIR *directory;

	if (!XLogArchivingActive())
	{
		run->fine = "archive_mode is off";
		return;
	}
	directory = AllocateDir(ARCHIVE_STATUS);
	while ((entry = ReadDir(directory, ARCHIVE_STATUS)) != NULL)
	{
		const char *suffix = strrchr(entry->d_name, '.');
		char path[MAXPGPATH];
		struct stat status;

		CHECK_FOR_INTERRUPTS();
		if (suffix == NULL || strcmp(suffix, ".ready") != 0)
			continue;
		snprintf(path, sizeof(path), ARCHIVE_STATUS "/%s", entry->d_name);
		/* the archiver can have renamed the file by now */
		if (stat(path, &status) == 0 && time_t_to_timestamptz(status.st_mtime) < oldest.since)
		{
			oldest.a = pnstrdup(entry->d_name, suffix - entry->d_name);
			oldest.since = time_t_to_timestamptz(status.st_mtime);
		}
	}
	FreeDir(directory);
	if (oldest.a != NULL)
		rp_found(run, P2P_FOUND_ARCHIVE_LATE, oldest);
}

/* Does a drill block links on purpose? */
void
rp_check_drill(RpHealthRun *run)
{
	if (rp_unreachable_peers != NULL && rp_unreachable_peers[0] != '\0')
		rp_found(run, P2P_FOUND_DRILL, (RpFacts) {.more = rp_because(rp_unreachable_peers)});
}

/* Does the health worker check this node, so that the others hear its findings? */
void
rp_check_report(RpHealthRun *run)
{
	const RpNodeView *view = run->view;
	int64 since = view->health.checked_us;

	if (!rp_worker_is_wanted(view->status, RP_WORKER_HEALTH))
		return;
	/* the node has just become active, or the server has just been started */
	if (since == 0)
		since = rp_view_started_us(view, RP_WORKER_APPLY);
	if (view->now_us - since > SILENT_US)
		rp_found(run, P2P_FOUND_NO_REPORT,
				 (RpFacts) {.number1 = view->now_us - since, .since = rp_view_time(view, since)});
}
