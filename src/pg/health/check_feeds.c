/*
 * check_feeds.c
 *	  Checks the feeds between this group and its partners.
 *
 * One broken line can concern hundreds of partners. So each kind of trouble is one finding, which
 * names the first partner that has it, and counts the others. A failover makes rounds fail for some
 * seconds, so only a feed that has stopped is reported at once.
 */
#include "postgres.h"

#include "feeds/feed_node.h"
#include "feeds/state.h"
#include "feeds/views.h"
#include "health/checks.h"
#include "node/progress/leadership.h"

#define FIRST_CODE P2P_FOUND_FEED_STOPPED
#define LAST_CODE P2P_FOUND_FEED_BROKEN

/* For each code: the facts of the first partner, and in number1, how many partners have it. */
typedef struct Troubles
{
	RpFacts facts[LAST_CODE - FIRST_CODE + 1];
	const RpPartner *last[LAST_CODE - FIRST_CODE + 1];
	TimestampTz lasts_before; /* a problem is reported if it began earlier */
} Troubles;

static void
trouble_add(Troubles *troubles, P2pFindingCode code, const RpPartner *partner, RpFacts facts)
{
	RpFacts *first = &troubles->facts[code - FIRST_CODE];

	if (first->number1 == 0)
	{
		*first = facts;
		first->a = partner->name;
	}
	first->number1 += troubles->last[code - FIRST_CODE] != partner;
	troubles->last[code - FIRST_CODE] = partner;
}

/* Return the code for rounds that fail or do not take place. */
static P2pFindingCode
rounds_code(const RpHealthRun *run, const RpFeedRow *row)
{
	if (row->runs_here && run->view->workers[RP_WORKER_FEED].pid == 0)
		return P2P_FOUND_FEED_NO_WORKER;
	return row->state == RP_FEED_IS_FAILING ? P2P_FOUND_FEED_FAILS : P2P_FOUND_FEED_LATE;
}

static void
unreceived_add(Troubles *troubles, const RpFeedRow *row)
{
	RpFacts *first = &troubles->facts[P2P_FOUND_FEED_NOT_RECEIVED - FIRST_CODE];

	trouble_add(troubles, P2P_FOUND_FEED_NOT_RECEIVED, row->partner,
				(RpFacts) {.b = row->table_name, .since = row->since});
	first->number2 += first->number1 == 1;
}

static void
feed_check(const RpHealthRun *run, Troubles *troubles, const RpFeedRow *row)
{
	bool sends = row->feed->direction == RP_SEND;
	bool lasts = row->since != 0 && row->since <= troubles->lasts_before;

	if (row->state == RP_FEED_IS_STOPPED)
		trouble_add(troubles, sends ? P2P_FOUND_FEED_STOPPED_THERE : P2P_FOUND_FEED_STOPPED,
					row->partner, (RpFacts) {.more = rp_because(row->error)});
	else if (row->state == RP_FEED_IS_BROKEN)
		trouble_add(troubles, P2P_FOUND_FEED_BROKEN, row->partner,
					(RpFacts) {.b = row->table_name, .more = rp_because(row->error)});
	else if (lasts && row->state == RP_FEED_IS_NOT_SENT)
		trouble_add(troubles, P2P_FOUND_FEED_NOT_SENT, row->partner,
					(RpFacts) {.b = row->table_name, .since = row->since});
	else if (lasts && row->state == RP_FEED_IS_NOT_RECEIVED)
		unreceived_add(troubles, row);
	else if (lasts)
		trouble_add(troubles, rounds_code(run, row), row->partner,
					(RpFacts) {.since = row->since, .more = rp_because(row->error)});
	if (row->is_clear_text)
		trouble_add(troubles, P2P_FOUND_FEED_CLEAR_TEXT, row->partner, (RpFacts) {0});
	if (row->has_large_row)
		trouble_add(troubles, P2P_FOUND_FEED_LARGE_ROW, row->partner,
					(RpFacts) {.b = row->table_name});
	if (row->missing_columns != NIL)
		trouble_add(troubles, P2P_FOUND_FEED_COLUMNS, row->partner,
					(RpFacts) {.b = psprintf("%s.%s", row->table_name,
											 (char *) linitial(row->missing_columns))});
}

static void
waiting_check(Troubles *troubles, const RpPartner *partner)
{
	RpOldWaiting old = rp_waiting_before(partner->id, troubles->lasts_before);

	if (old.count > 0)
		trouble_add(troubles, P2P_FOUND_FEED_ROWS_WAIT, partner,
					(RpFacts) {.b = old.table_name, .number2 = old.count, .since = old.since});
}

/* In a group with a leader, the check "leader" reports that there is none. */
static void
feed_node_check(RpHealthRun *run, const char *name)
{
	const RpNodeView *view = run->view;

	if (rp_election(run->node).state != P2P_ELECTION_FREE)
		return;
	for (int slot = 0; slot < view->nmembers; slot++)
	{
		if (view->members[slot].m.status == RP_MEMBER_ADMITTED &&
			strcmp(view->members[slot].given_name, name) == 0 &&
			rp_view_member_state(view, slot) != RP_STATE_UNREACHABLE)
			return;
	}
	rp_found(run, P2P_FOUND_NO_FEED_NODE, (RpFacts) {.a = name});
}

void
rp_check_feeds(RpHealthRun *run)
{
	const RpFeedDefinitions *definitions = rp_feed_definitions();
	Troubles troubles = {.lasts_before = run->view->now - rp_feed_late_after_us()};
	bool needs_feed_node = false;
	const ListCell *cell;

	if (definitions->is_incomplete && rp_feed_readable_node() != NULL)
		rp_found(run, P2P_FOUND_FEEDS_UNDEFINED, (RpFacts) {});
	else if (definitions->partners == NIL)
		run->fine = "the group has no partner";
	else if (rp_feed_readable_node() == NULL)
		run->fine = "this node takes no part in feeds now";
	if (definitions->partners == NIL || rp_feed_readable_node() == NULL)
		return;
	foreach(cell, rp_feed_rows())
		feed_check(run, &troubles, lfirst(cell));
	foreach(cell, definitions->partners)
	{
		const RpPartner *partner = lfirst(cell);

		needs_feed_node |= partner->dsn != NULL || partner->feeds[RP_RECEIVE] != NIL;
		if (partner->feeds[RP_RECEIVE] != NIL)
			waiting_check(&troubles, partner);
	}
	if (needs_feed_node)
		feed_node_check(run, definitions->node);
	for (int code = FIRST_CODE; code <= LAST_CODE; code++)
	{
		if (troubles.facts[code - FIRST_CODE].number1 > 0)
			rp_found(run, code, troubles.facts[code - FIRST_CODE]);
	}
}
