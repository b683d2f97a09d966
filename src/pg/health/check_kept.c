/*
 * check_kept.c
 *	  The line of health() that says what this node keeps until it is stable, and for whom.
 *
 * It is one line, however many members are down, and it is no finding: the checks "members" and
 * "log_size" say when somebody must act. versions/README.md lists all that is kept.
 */
#include "postgres.h"

#include <sys/statvfs.h>

#include "lib/stringinfo.h"
#include "utils/builtins.h"
#include "utils/fmgrprotos.h"

#include "health/checks.h"
#include "health/kinds.h"
#include "node/subjects/stats.h"
#include "node/workers/worker.h"
#include "support/directory.h"
#include "support/small_file.h"
#include "versions/xid_versions.h"

/* Of more members than these, the line has only the number. */
#define MAX_NAMES 3

static char *members_down(const RpNodeView *view);
static bool is_down(RpMemberState state);
static char *member_behind(const RpNodeView *view);
static char *free_space(const RpNodeView *view);
static char *size_text(uint64 bytes);

void
rp_check_kept(RpHealthRun *run)
{
	char *whom;

	if (rp_worker_is(RP_WORKER_HEALTH))
		return; /* it reports only findings */
	whom = members_down(run->view);
	if (whom == NULL)
		whom = member_behind(run->view);
	run->fine = MemoryContextStrdup(
		run->memory,
		psprintf("on disk%s: %s of change logs, %s of version index, %s of indexes for conflicts%s",
				 whom, size_text(rp_view_log_bytes(run->view)), size_text(rp_versions_bytes()),
				 size_text(pg_atomic_read_u64(&run->node->stats->spilled_bytes)),
				 free_space(run->view)));
}

/* Name the members that cannot be reached; NULL if there are none. */
static char *
members_down(const RpNodeView *view)
{
	StringInfoData names;
	int n = 0;

	initStringInfo(&names);
	for (int slot = 0; slot < view->nmembers; slot++)
	{
		if (!rp_is_peer(view, slot) || !is_down(rp_view_member_state(view, slot)))
			continue;
		if (++n <= MAX_NAMES)
			appendStringInfo(&names, "%s%s", n > 1 ? ", " : "",
							 rp_name_quoted(view->members[slot].m.name));
	}
	if (n > MAX_NAMES)
		appendStringInfo(&names, " and %d more", n - MAX_NAMES);
	if (n == 0)
		return NULL;
	return n == 1 ? psprintf(" for unreachable node %s", names.data)
				  : psprintf(" for %d unreachable nodes (%s)", n, names.data);
}

/* After a restart of this node, a member that is down and has never written counts as joining. */
static bool
is_down(RpMemberState state)
{
	return state == RP_STATE_UNREACHABLE || state == RP_STATE_JOINING;
}

/* Name the member that has acknowledged the least; "" if all have acknowledged everything. */
static char *
member_behind(const RpNodeView *view)
{
	uint64 bytes;
	int laggard = rp_view_greatest_laggard(view, &bytes);

	if (laggard < 0)
		return "";
	return psprintf(", with about %s that node %s has not acknowledged yet", size_text(bytes),
					rp_name_quoted(view->members[laggard].m.name));
}

/* Say how much of the disk of the change logs is free; "" if that is unknown. */
static char *
free_space(const RpNodeView *view)
{
	struct statvfs disk;

	if (statvfs(rp_file_path(view->dboid, RP_LOG_FOLDER), &disk) != 0)
		return "";
	return psprintf("; %s of %s are free", size_text((uint64) disk.f_bavail * disk.f_frsize),
					size_text((uint64) disk.f_blocks * disk.f_frsize));
}

static char *
size_text(uint64 bytes)
{
	return TextDatumGetCString(DirectFunctionCall1(pg_size_pretty, Int64GetDatum((int64) bytes)));
}
