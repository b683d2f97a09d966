/*
 * check_apply.c
 *	  Checks whether what other nodes have written reaches the tables of this node.
 */
#include "postgres.h"

#include "utils/timestamp.h"

#include "health/checks.h"
#include "node/progress/apply_status.h"
#include "node/progress/progress.h"
#include "support/duration.h"

/* Time for which apply waits for a client's lock before that is reported. */
#define BLOCKED_WARNING_US (10 * USECS_PER_SEC)
/* Lag of an origin from which it is reported. */
#define LAG_WARNING_US (USECS_PER_MINUTE)
#define LAG_CRITICAL_US (USECS_PER_HOUR)

/* Report how far the held changes of one origin are ahead of group time. */
static void
find_held(RpHealthRun *run, const RpMemberView *member)
{
	const RpNodeView *view = run->view;
	int64 ahead = member->progress.written_stamp - (view->now + view->group_offset_us);

	rp_found(run, P2P_FOUND_APPLY_HELD,
			 (RpFacts) {.a = member->m.name,
						.number1 = Max(ahead, 0),
						.more = !member->contact.clock_known
									? NULL
									: psprintf(", its clock differs from this node's by %s",
											   rp_duration_text(member->contact.clock_offset_us))});
}

/* Report that apply waits for a client's lock. */
static void
find_blocker(RpHealthRun *run, const RpMemberView *member)
{
	const RpNodeView *view = run->view;
	const RpOriginStatus *applying = &member->applying;
	P2pFindingCode code = P2P_FOUND_APPLY_BLOCKED;

	if (applying->blocker.pid < 0)
		code = P2P_FOUND_BLOCKED_BY_PREPARED;
	else if (applying->blocker.pid != 0)
		code = applying->blocker.idle ? P2P_FOUND_BLOCKED_BY_IDLE : P2P_FOUND_BLOCKED_BY_ACTIVE;
	rp_found(run, code,
			 (RpFacts) {.a = member->m.name,
						.number1 = view->now_us - applying->blocked_us,
						.number2 = applying->blocker.pid,
						.since = rp_view_time(view, applying->blocked_us),
						.more = psprintf(": apply %s", rp_view_blocker_text(view, applying))});
}

/* Return whether the next transaction of an origin has failed. That also holds during a retry. */
static bool
is_failing(const RpOriginStatus *applying)
{
	return applying->state == RP_APPLY_ERROR ||
		   (applying->state == RP_APPLY_APPLYING && applying->error.message[0] != '\0');
}

/* Are the changes of an origin paused, held or failing? Were notifications dropped? */
void
rp_check_apply(RpHealthRun *run)
{
	const RpNodeView *view = run->view;
	TimestampTz dropped = run->node->applying->notifications_dropped;

	if (dropped != 0 && view->now - dropped < USECS_PER_HOUR)
		rp_found(run, P2P_FOUND_NOTIFICATIONS_DROPPED, (RpFacts) {0});
	for (int slot = 0; slot < view->nmembers; slot++)
	{
		const RpMember *m = &view->members[slot].m;
		const RpOriginStatus *applying = &view->members[slot].applying;
		RpFacts failure = {.a = m->name,
						   .more = rp_because(applying->error.message),
						   .hint = applying->error.hint[0] != '\0' ? applying->error.hint : NULL};

		if (m->status == RP_MEMBER_EVICTED && is_failing(applying))
			rp_found(run, P2P_FOUND_APPLY_FAILS_EVICTED, failure);
		if (!rp_is_peer(view, slot))
			continue;
		if (m->paused)
			rp_found(run, P2P_FOUND_APPLY_PAUSED, (RpFacts) {.a = m->name});
		else if (is_failing(applying))
			rp_found(run, P2P_FOUND_APPLY_FAILS, failure);
		else if (applying->state == RP_APPLY_HELD)
			find_held(run, &view->members[slot]);
		/* a schema change that could not get its lock has left an error, and is reported at once */
		if (applying->blocked_us != 0 &&
			(applying->error.message[0] != '\0' ||
			 view->now_us - applying->blocked_us >= BLOCKED_WARNING_US))
			find_blocker(run, &view->members[slot]);
	}
}

/* Is code of a table's owner delaying apply now? */
void
rp_check_slow_changes(RpHealthRun *run)
{
	const RpOverdue *overdue = &run->node->applying->overdue;
	TimestampTz since = overdue->since;
	char table[2 * NAMEDATALEN];
	int slot = overdue->slot;

	if (since == 0)
		return;
	pg_read_barrier();
	snprintf(table, sizeof(table), "%s.%s", overdue->schema, overdue->table);
	if (overdue->table[0] == '\0' || overdue->since != since)
		strlcpy(table, "unknown", sizeof(table));
	rp_found(run, P2P_FOUND_SLOW_CHANGE,
			 (RpFacts) {.a = run->view->members[slot].m.name,
						.b = table,
						.number1 = Max(GetCurrentTimestamp() - since, 0),
						.since = since});
}

/* Which origins have changes that are not applied in time? */
void
rp_check_lag(RpHealthRun *run)
{
	const RpNodeView *view = run->view;

	for (int slot = 0; slot < view->nmembers; slot++)
	{
		const RpMember *m = &view->members[slot].m;
		const RpOriginProgress *progress = &view->members[slot].progress;
		int64 lag = rp_view_lag_us(view, slot);

		if (rp_is_peer(view, slot) && lag >= LAG_WARNING_US)
			rp_found(run, P2P_FOUND_LAG,
					 (RpFacts) {.a = m->name,
								.number1 = lag,
								.number2 =
									(int64) (rp_view_known_seq(view, slot) - progress->applied_seq),
								.since = view->now - lag,
								.severity = lag < LAG_CRITICAL_US ? P2P_SEVERITY_WARNING
																  : P2P_SEVERITY_CRITICAL});
	}
}
