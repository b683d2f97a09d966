/*
 * order.c
 *	  The apply worker deals with the first commit group of the queue: it certifies it, or applies
 *	  it. With an empty queue, it attends to the large transaction (large.c).
 */
#include <string.h>

#include "certify.h"
#include "counter.h"
#include "group.h"
#include "history.h"
#include "large.h"
#include "progress.h"
#include "queue.h"
#include "session.h"
#include "order.h"
#include "worker.h"

static void successor_start(Session *s);
static void own_restart(Session *s, bool careful);
static void own_step(Session *s);
static bool own_check_is_due(const Session *s);
static void own_fail(Session *s);
static bool own_wait(Session *s, unsigned blockers);
static bool item_apply(Session *s, Item *item);
static const Txn *tombstone_find(const Session *s, int key);
static bool own_skips(const Item *item);
static bool own_needs_simple(const Item *item);
static void item_store(Session *s, Item *item, bool wins);
static void worker_attend(CommitGroup *group);
static void group_finish(const CommitGroup *group, bool with_tombstones);
static bool workers_cancel(void);

/* Take one step of the apply worker. */
void
order_step(Session *s)
{
	if (plant == LARGE_CERTIFIED_EARLY && s->phase != DEAD)
		large_certify_early();
	if (s->phase == DEAD)
		successor_start(s);
	else if (s->phase != IDLE)
		own_step(s);
	else if (w.nalone > 0)
	{
		if (plant != KEEP_LATER_GROUPS && !workers_cancel())
			return;
		group_read(&s->group, w.alone, 1);
		s->phase = WRITING;
	}
	else if (w.nqueued > 0)
	{
		if (plant == FLOOR_WHEN_FIRST)
			group_raise_floor(&w.queue[0]);
		if (w.queue[0].worker != APPLY)
			worker_attend(&w.queue[0]);
		else
		{
			s->group = w.queue[0];
			s->phase = WRITING;
		}
	}
	else if (large_is_open())
		large_attend();
}

/* Start a new apply worker, once the parallel workers have ended. */
static void
successor_start(Session *s)
{
	w.large.worker = APPLY;
	if (!workers_cancel() && plant != EARLY_SUCCESSOR)
		return;
	w.nqueued = 0;
	w.nalone = 0;
	for (int o = 1; o < ORIGINS; o++)
		w.applied[o] = progress_restore(o);
	memset(w.tombstones, 0, sizeof(w.tombstones));
	tombstones_enter(w.tombstones, &w.log[LOCAL][1], &w.log[LOCAL][w.decoded]);
	for (int o = 1; o < ORIGINS && plant != NO_REBUILD; o++)
		tombstones_enter(w.tombstones, &w.log[o][1], &w.log[o][w.applied[o]]);
	memset(w.versions, 0, sizeof(w.versions));
	for (int o = 0; o < ORIGINS; o++)
		versions_enter(w.versions, &w.log[o][1], &w.log[o][o == LOCAL ? w.decoded : w.applied[o]]);
	s->phase = IDLE;
}

/* Roll back, and begin to apply the same transactions without skipping. */
static void
own_restart(Session *s, bool careful)
{
	CommitGroup failed = s->group;

	versions_undo(&failed);
	group_read(&s->group, failed.txns, failed.ntxns);
	s->group.careful = careful;
	totals.careful += careful;
	session_release(s, WRITING);
}

/* Take one step in the apply worker's own transaction. */
static void
own_step(Session *s)
{
	if (s->phase == VISIBLE)
	{
		if (plant == VECTOR_AFTER_COMMIT)
			progress_write_vector(&s->group);
		s->origin_held = LOCAL;
		s->phase = IDLE;
		group_finish(&s->group, true);
	}
	else if (s->phase == LOGGED)
		session_show(s);
	else if (own_check_is_due(s))
	{
		s->group.checked = true;
		if (!certify_inserts(s))
			own_restart(s, true);
	}
	else if (s->next_item == s->group.nitems)
	{
		if (plant == FLOOR_AT_COMMIT)
			group_raise_floor(&s->group);
		session_log(s);
	}
	else if (s->group.items[s->next_item].skipped && own_skips(&s->group.items[s->next_item]))
		s->next_item++;
	else if (!item_apply(s, &s->group.items[s->next_item]))
		own_fail(s);
}

/*
 * Return whether it is time to check the inserts. Once all are in their indexes, no client can
 * delete a row of their keys.
 */
static bool
own_check_is_due(const Session *s)
{
	return !s->group.checked && plant != INSERTS_UNCHECKED &&
		   s->next_item == s->group.nitems - (plant == INSERTS_CHECKED_EARLY);
}

/* Roll back the apply worker's own transaction, and decide how it is retried. */
static void
own_fail(Session *s)
{
	versions_undo(&s->group);
	session_release(s, IDLE);
	if (w.nalone == 0)
	{
		memcpy(w.alone, s->group.txns, sizeof(w.alone));
		w.nalone = s->group.ntxns;
		queue_pop();
		totals.failed++;
	}
	else if (large_is_open() && plant != LARGE_AFTER_RETRY)
	{
		/* the transactions are queued again later, so that the large one can be certified first */
		w.nalone = w.nqueued = 0;
	}
}

/*
 * Wait for locks. Return false in a deadlock or after a timeout.
 *
 * While a large transaction is open, every wait has a timeout. A client in the way may itself wait
 * for the worker, which waits to be certified, and the deadlock detector does not see that.
 */
static bool
own_wait(Session *s, unsigned blockers)
{
	if (large_is_open() && (plant != LARGE_ONLY_TIMEOUT || (blockers & BIT(w.large.worker))) &&
		any(4) == 0)
		return false;
	return session_wait(s, blockers);
}

/* Return whether the apply worker leaves out superseded updates of this change's table. */
static bool
own_skips(const Item *item)
{
	return TABLE_OF(item->change->key) != COUNTER_TABLE || plant == SKIP_WITH_KEY_SET;
}

/*
 * Return whether a conflict of this change could be that of a skipped update, or with one. A change
 * between the skipped update and its successor can have their key without being linked to them.
 */
static bool
own_needs_simple(const Item *item)
{
	return own_skips(item) && ((item->first_skipped != NULL && plant != SKIP_WITH_FULL_RULES) ||
							   (item->amid_skip && plant != SKIP_AROUND_CONFLICT));
}

/* Apply one change by the full rules, or wait. Return false if the transaction fails. */
static bool
item_apply(Session *s, Item *item)
{
	const Change *c = item->change;
	const Row *old = row_read(s, c->key);
	bool alone = w.nalone > 0;
	unsigned blockers = table_lock(s, TABLE_OF(c->key));
	int neighbour;
	bool wins;

	if (blockers != 0)
		return (alone || (plant == APPLY_WAITS_FOR_TABLE && s->next_item == 0)) &&
			   own_wait(s, blockers);
	if (own_needs_simple(item) && !item_is_simple(item, old))
	{
		own_restart(s, false);
		return true;
	}
	item->unchecked = c->op == P2P_OP_INSERT && !old->exists && !s->group.careful &&
					  TABLE_OF(c->key) != COUNTER_TABLE &&
					  txn_has_seen(item->txn, tombstone_find(s, c->key));
	if ((!old->exists && !item->unchecked) || TABLE_OF(c->key) == COUNTER_TABLE)
		tombstones_complete();
	wins = item_resolve(item, old, tombstone_find(s, c->key));
	neighbour = wins ? row_neighbour(s, c) : -1;
	if (neighbour >= 0 && !alone)
		return false;
	if (wins || plant != LOSER_IGNORES_LOCK)
		blockers = row_blockers(s, c->key, wins ? c->row.unique : 0) |
				   (neighbour >= 0 ? row_blockers(s, neighbour, 0) : 0);
	if (blockers != 0)
		return (alone || plant == WAIT_FOR_ROW) && own_wait(s, blockers);

	item_store(s, item, wins);
	if (neighbour >= 0)
	{
		row_lock(s, neighbour);
		s->rows[c->key].unique = 0;
		s->rows[c->key].displaced = true;
		item->conflict.in_unique_key = true;
	}
	if (wins && c->op == P2P_OP_DELETE)
		s->deleted[c->key] = item->txn;
	if (!row_read(s, c->key)->exists)
		s->absent |= BIT(c->key);
	s->waits_for = 0;
	s->next_item++;
	return true;
}

/* Return the greatest known delete of a key, committed or earlier in the apply worker's group. */
static const Txn *
tombstone_find(const Session *s, int key)
{
	return txn_greater(plant == APPLY_IGNORES_DELETES ? NULL : s->deleted[key], w.tombstones[key]);
}

/* Write or lock the row of a change that was judged. */
static void
item_store(Session *s, Item *item, bool wins)
{
	int key = item->change->key;
	const Row *old = row_read(s, key);

	if (TABLE_OF(key) == COUNTER_TABLE)
	{
		s->rows[key] = counter_merge(w.versions, item, old, wins ? item_row(item, old) : *old);
		s->keys |= BIT(key);
	}
	else if (wins)
		row_write(s, key, item_row(item, old));
	else if (plant != LOSER_IGNORES_LOCK)
		row_lock(s, key);
}

/* React to the parallel worker whose commit group is first in the queue. */
static void
worker_attend(CommitGroup *group)
{
	Session *s = &w.sessions[group->worker];
	bool committed = progress_covers(group);

	if (s->phase == WRITING && plant == CERTIFY_BEFORE_WRITES && !group->certified)
		group->certified = certify_tombstones(group);
	else if (s->phase == WRITTEN && !s->cancelled)
	{
		s->cancelled = (!group->certified && !certify_tombstones(group)) || !certify_keys(group);
		totals.uncertified += s->cancelled;
		if (s->cancelled)
			return;
		if (plant == FLOOR_AT_COMMIT)
			group_raise_floor(group);
		if (plant == VECTOR_BEFORE_COMMIT)
			progress_write_vector(group);
		if (plant == TOMBSTONES_BEFORE_COMMIT)
			group_enter_tombstones(group, w.tombstones);
		s->phase = CERTIFIED;
	}
	else if (s->phase == LOGGED && plant == NEXT_BEFORE_VISIBLE)
	{
		s->origin_held = LOCAL;
		group_finish(group, true);
	}
	else if (s->phase == PUBLISHED ||
			 (s->phase == DEAD && committed && plant != DEAD_MEANS_ABORTED))
	{
		group_finish(group, s->phase != DEAD || plant != DEAD_LEAVES_NO_TOMBSTONES);
		s->phase = IDLE;
	}
	else if (s->phase == GAVE_UP || s->phase == DEAD)
	{
		versions_undo(group);
		group->worker = APPLY;
		group->given_up = true;
		s->phase = IDLE;
	}
}

/* Take note of a commit, and go on to the next commit group. */
static void
group_finish(const CommitGroup *group, bool with_tombstones)
{
	if (with_tombstones)
		group_enter_tombstones(group, w.tombstones);
	group_advance(group, w.applied);
	if (w.nalone == 0)
		queue_pop();
	else
		memmove(w.alone, w.alone + 1, (size_t) --w.nalone * sizeof(w.alone[0]));
}

/*
 * Empty the queue, and ask the parallel workers to roll back. Return whether all are idle. The
 * worker of a large transaction goes on.
 */
static bool
workers_cancel(void)
{
	bool idle = true;

	w.nqueued = 0;
	for (Session *s = &w.sessions[1]; s <= &w.sessions[WORKERS]; s++)
	{
		if (s == &w.sessions[w.large.worker])
			continue;
		s->cancelled = true;
		if (s->phase == PUBLISHED || s->phase == GAVE_UP || s->phase == DEAD)
			s->phase = IDLE;
		idle &= s->phase == IDLE;
	}
	return idle;
}
