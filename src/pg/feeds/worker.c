/*
 * worker.c
 *	  The feed worker: one on each member, while the group has partners.
 *
 * On the feed node it runs the rounds with the partners that have a dsn (line.c), and writes what
 * the other partners deliver (inbox.c). It waits for no partner, so one that is slow or away holds
 * up no other. On the other members it only does the work of upkeep.c, until it is their turn.
 *
 * Its transactions count as those of a client. So on a leader they wait for a majority, and the
 * worker ends with the tenure. The launcher then starts it again.
 */
#include "postgres.h"

#include "miscadmin.h"
#include "pgstat.h"
#include "utils/guc.h"
#include "utils/memutils.h"

#include "feeds/feed_node.h"
#include "feeds/inbox.h"
#include "feeds/line.h"
#include "feeds/migration.h"
#include "feeds/receive.h"
#include "feeds/state.h"
#include "feeds/upkeep.h"
#include "feeds/worker.h"
#include "leader/statement.h"
#include "node/workers/worker.h"
#include "rights/actor.h"
#include "server/compat_waits.h"
#include "support/scratch.h"
#include "support/wait.h"

/* How often it looks at the definitions, and at whether this is the feed node. */
#define PLAN_US (USECS_PER_SEC / 2)
/* It starts before the commit of add_partner(), so it stays for a while without partners. */
#define LINGER_US (10 * USECS_PER_SEC)

typedef struct FeedWorker
{
	RpNode *node;
	List *lines;    /* RpLine *, in TopMemoryContext */
	bool has_lines; /* they are those of the definitions with `hash` */
	uint64 hash;
	uint64 defined_hash; /* of the definitions whose partners gossip knows */
	int64 needed_us;     /* when there last was a partner; monotonic */
	int64 planned_us;    /* monotonic */
} FeedWorker;

void
rp_feed_worker_start(RpNode *node)
{
	if (OidIsValid(rp_table_of(RP_FEEDS_SCHEMA, "positions")))
		rp_feed_worker_want(node);
}

/* Remove the line of a partner from a list, and return it; or NULL. */
static RpLine *
line_take(List **lines, const RpPartner *partner, RpDirection direction)
{
	const ListCell *cell;

	foreach(cell, *lines)
	{
		RpLine *line = lfirst(cell);

		if (line->end.partner_id == partner->id && line->end.direction == direction &&
			strcmp(line->dsn, partner->dsn) == 0)
		{
			*lines = list_delete_ptr(*lines, line);
			return line;
		}
	}
	return NULL;
}

/* Give the worker the lines for these partners, and no others. */
static void
lines_adjust(FeedWorker *worker, const List *partners)
{
	MemoryContext old = MemoryContextSwitchTo(TopMemoryContext);
	List *former = worker->lines;
	const ListCell *cell;

	worker->lines = NIL;
	foreach(cell, partners)
	{
		const RpPartner *partner = lfirst(cell);

		for (int direction = 0; partner->dsn != NULL && direction < RP_DIRECTIONS; direction++)
		{
			RpLine *line;

			if (partner->feeds[direction] == NIL)
				continue;
			line = line_take(&former, partner, direction);
			worker->lines =
				lappend(worker->lines, line != NULL ? line : rp_line_open(partner, direction));
		}
	}
	foreach(cell, former)
		rp_line_close(lfirst(cell));
	list_free(former);
	MemoryContextSwitchTo(old);
}

/* Return whether this node may run rounds. If it is the feed node, the others learn why not. */
static bool
rounds_may_run(RpNode *node, const RpFeedDefinitions *definitions)
{
	const char *obstacle = rp_feed_node_obstacle(node, definitions);
	const char *chosen = rp_feed_node_name(node, definitions);

	if (chosen != NULL && strcmp(chosen, rp_member_name(node, RP_SELF)) == 0)
		rp_feed_status_obstacle(node, obstacle);
	return obstacle == NULL;
}

/* Callback of rp_feed_transaction(). */
static void
plan_make(void *arg)
{
	FeedWorker *worker = arg;
	const RpFeedDefinitions *definitions = rp_feed_definitions();

	if (OidIsValid(rp_table_of(RP_FEEDS_SCHEMA, "positions")))
		worker->needed_us = rp_monotonic_us();
	if (worker->defined_hash != definitions->hash)
		rp_partner_statuses_define(worker->node, definitions->partners);
	worker->defined_hash = definitions->hash;
	if (definitions->partners == NIL || !rounds_may_run(worker->node, definitions))
	{
		lines_adjust(worker, NIL);
		worker->has_lines = false;
		if (definitions->partners != NIL)
			rp_feed_node_hand_over(worker->node, definitions);
	}
	else if (!worker->has_lines || worker->hash != definitions->hash)
	{
		lines_adjust(worker, definitions->partners);
		rp_feed_state_sweep(definitions);
		worker->has_lines = true;
		worker->hash = definitions->hash;
	}
}

/* A round reports the same errors as the plan, so they are not logged here. */
static void
plan_renew(FeedWorker *worker)
{
	if (rp_monotonic_us() < worker->planned_us + PLAN_US)
		return;
	rp_feed_upkeep(worker->node);
	(void) rp_feed_transaction(plan_make, worker);
	(void) pgstat_report_stat(false);
	worker->planned_us = rp_monotonic_us();
	if (worker->planned_us < worker->needed_us + LINGER_US)
		return;
	pg_atomic_write_u32(&worker->node->has_partners, 0);
	rp_worker_exit_for_restart(worker->node, RP_WORKER_FEED);
}

static void
events_await(const List *lines, int64 due_us)
{
	int most = list_length(lines) + 2;
	WaitEventSet *set = rp_wait_event_set_create(CurrentMemoryContext, most);
	WaitEvent *events = palloc_array(WaitEvent, most);
	const ListCell *cell;
	int n;

	(void) AddWaitEventToSet(set, WL_LATCH_SET, PGINVALID_SOCKET, MyLatch, NULL);
	(void) AddWaitEventToSet(set, WL_EXIT_ON_PM_DEATH, PGINVALID_SOCKET, NULL, NULL);
	foreach(cell, lines)
	{
		RpLine *line = lfirst(cell);
		uint32 wanted = rp_feed_call_events(&line->call);

		if (wanted != 0)
			(void) AddWaitEventToSet(set, wanted, rp_transport_socket(&line->call.transport), NULL,
									 line);
	}
	n = WaitEventSetWait(set, Max(due_us - rp_monotonic_us() + 999, 0) / 1000, events, most,
						 rp_wait_event(RP_WAIT_FEED_MAIN));
	FreeWaitEventSet(set);
	for (int i = 0; i < n; i++)
	{
		if (events[i].user_data != NULL)
			((RpLine *) events[i].user_data)->is_ready = true;
	}
	ResetLatch(MyLatch);
}

void
rp_feed_main(Datum dboid)
{
	FeedWorker worker = {rp_worker_open(dboid, RP_WORKER_FEED), .needed_us = rp_monotonic_us()};

	MemoryContextSwitchTo(TopMemoryContext);
	rp_owners_limit();
	rp_leader_serve_helper();
	SetConfigOption("lock_timeout", RP_FEED_LOCK_TIMEOUT, PGC_SUSET, PGC_S_OVERRIDE);
	SetConfigOption("deadlock_timeout", RP_FEED_DEADLOCK_TIMEOUT, PGC_SUSET, PGC_S_OVERRIDE);
	/* capture reads only what is flushed */
	SetConfigOption("synchronous_commit", "local", PGC_SUSET, PGC_S_OVERRIDE);
	for (;;)
	{
		RpScratch scratch = rp_scratch_begin();
		int64 due_us;
		const ListCell *cell;

		(void) rp_worker_check(worker.node, RP_WORKER_FEED);
		plan_renew(&worker);
		rp_feeds_migrate_if_due(worker.node);
		rp_inbox_serve(worker.node);
		due_us = worker.planned_us + PLAN_US;
		foreach(cell, worker.lines)
		{
			RpScratch of_line = rp_scratch_begin();
			int64 line_due_us = rp_line_step(worker.node, lfirst(cell));

			due_us = Min(due_us, line_due_us);
			rp_scratch_end(of_line);
		}
		events_await(worker.lines, due_us);
		rp_scratch_end(scratch);
	}
}
