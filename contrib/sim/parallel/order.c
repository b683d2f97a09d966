/*
 * order.c
 *	  The apply worker deals with the first commit group of the queue: it certifies it, or applies
 *	  it.
 */
#include <string.h>

#include "counter.h"
#include "history.h"
#include "queue.h"
#include "session.h"
#include "order.h"
#include "worker.h"

static void successor_start(Session *s);
static void own_begin(Session *s, const Txn *first, const Txn *last);
static void own_step(Session *s);
static bool item_apply(Session *s, Item *item);
static bool own_skips(const Item *item);
static void item_store(Session *s, Item *item, bool wins);
static void worker_attend(CommitGroup *group);
static bool group_certify(const CommitGroup *group);
static bool keys_certify(const CommitGroup *group);
static void group_finish(const CommitGroup *group, bool with_tombstones);
static bool workers_cancel(void);

/* Take one step of the apply worker. */
void
order_step(Session *s)
{
	if (s->phase == DEAD)
		successor_start(s);
	else if (s->phase != IDLE)
		own_step(s);
	else if (w.alone_until != NULL)
	{
		int origin = w.alone_until->origin;
		const Txn *txn = &w.log[origin][w.applied[origin] + 1];

		if (plant == KEEP_LATER_GROUPS || workers_cancel())
			own_begin(s, txn, txn);
	}
	else if (w.nqueued > 0)
	{
		if (plant == FLOOR_WHEN_FIRST)
			floor_raise(LOCAL, w.queue[0].last);
		if (w.queue[0].worker != APPLY)
			worker_attend(&w.queue[0]);
		else
		{
			s->group = w.queue[0];
			s->phase = WRITING;
		}
	}
}

/* Start a new apply worker, once the parallel workers have ended. */
static void
successor_start(Session *s)
{
	if (!workers_cancel() && plant != EARLY_SUCCESSOR)
		return;
	w.nqueued = 0;
	w.alone_until = NULL;
	memcpy(w.applied, w.progress, sizeof(w.applied));
	memset(w.tombstones, 0, sizeof(w.tombstones));
	tombstones_enter(w.tombstones, &w.log[LOCAL][1], &w.log[LOCAL][w.decoded]);
	for (int o = 1; o < ORIGINS && plant != NO_REBUILD; o++)
		tombstones_enter(w.tombstones, &w.log[o][1], &w.log[o][w.applied[o]]);
	memset(w.versions, 0, sizeof(w.versions));
	for (int o = 0; o < ORIGINS; o++)
		versions_enter(w.versions, &w.log[o][1], &w.log[o][o == LOCAL ? w.decoded : w.applied[o]]);
	s->phase = IDLE;
}

/* Roll back, and begin to apply these transactions without skipping. */
static void
own_begin(Session *s, const Txn *first, const Txn *last)
{
	group_read(&s->group, first, last);
	session_release(s, WRITING);
}

/* Take one step in the apply worker's own transaction. */
static void
own_step(Session *s)
{
	if (s->phase == VISIBLE)
	{
		s->origin_held = LOCAL;
		s->phase = IDLE;
		group_finish(&s->group, true);
	}
	else if (s->phase == LOGGED)
		session_show(s);
	else if (s->next_item == s->group.nitems)
	{
		if (plant == FLOOR_AT_COMMIT)
			floor_raise(LOCAL, s->group.last);
		session_log(s);
	}
	else if (s->group.items[s->next_item].skipped && own_skips(&s->group.items[s->next_item]))
		s->next_item++;
	else if (!item_apply(s, &s->group.items[s->next_item]))
	{
		versions_undo(&s->group);
		session_release(s, IDLE);
		if (w.alone_until != NULL)
			return;
		w.alone_until = s->group.last;
		queue_pop();
		totals.failed++;
	}
}

/* Return whether the apply worker leaves out superseded updates of this change's table. */
static bool
own_skips(const Item *item)
{
	return TABLE_OF(item->change->key) != COUNTER_TABLE || plant == SKIP_WITH_KEY_SET;
}

/* Apply one change by the full rules, or wait. Return false if the transaction fails. */
static bool
item_apply(Session *s, Item *item)
{
	const Change *c = item->change;
	const Row *old = row_read(s, c->key);
	bool alone = w.alone_until != NULL;
	unsigned blockers = table_lock(s, TABLE_OF(c->key));
	const Txn *own = s->deleted[c->key];
	int neighbour;
	bool wins;

	if (blockers != 0)
		return (alone || (plant == APPLY_WAITS_FOR_TABLE && s->next_item == 0)) &&
			   session_wait(s, blockers);
	if (item->first_skipped != NULL && own_skips(item) && !item_is_simple(item, old) &&
		plant != SKIP_WITH_FULL_RULES)
	{
		versions_undo(&s->group);
		own_begin(s, s->group.first, s->group.last);
		return true;
	}
	if (!old->exists || TABLE_OF(c->key) == COUNTER_TABLE)
		tombstones_complete();
	wins = item_resolve(item, old,
						txn_is_greater(own, w.tombstones[c->key]) ? own : w.tombstones[c->key]);
	neighbour = wins ? row_neighbour(s, c) : -1;
	if (neighbour >= 0 && !alone)
		return false;
	if (wins || plant != LOSER_IGNORES_LOCK)
		blockers = row_blockers(s, c->key, wins ? c->row.unique : 0) |
				   (neighbour >= 0 ? row_blockers(s, neighbour, 0) : 0);
	if (blockers != 0)
		return (alone || plant == WAIT_FOR_ROW) && session_wait(s, blockers);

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
	bool committed = w.progress[group->last->origin] >= group->last->seq;

	if (s->phase == WRITING && plant == CERTIFY_BEFORE_WRITES && !group->certified)
		group->certified = group_certify(group);
	else if (s->phase == WRITTEN && !s->cancelled)
	{
		s->cancelled = (!group->certified && !group_certify(group)) || !keys_certify(group);
		totals.uncertified += s->cancelled;
		if (s->cancelled)
			return;
		if (plant == FLOOR_AT_COMMIT)
			floor_raise(LOCAL, group->last);
		if (plant == TOMBSTONES_BEFORE_COMMIT)
			tombstones_enter(w.tombstones, group->first, group->last);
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

/*
 * Return whether each transaction of a commit group has seen the tombstones of the keys that it
 * writes.
 */
static bool
group_certify(const CommitGroup *group)
{
	for (const Item *item = group->items; item < group->items + group->nitems; item++)
	{
		const Txn *judge = plant == CERTIFY_BY_LAST ? group->last : item_judge(item);
		const Txn *tombstone;

		if (item->skipped || (plant == CERTIFY_INSERTS_ONLY && item->change->op != P2P_OP_INSERT))
			continue;
		if (plant != CERTIFY_INCOMPLETE)
			tombstones_complete();
		tombstone = w.tombstones[item->change->key];
		if (plant == CERTIFY_BY_STAMP ? txn_is_greater(tombstone, judge)
									  : !txn_has_seen(judge, tombstone))
			return false;
	}
	return true;
}

/* Return whether no key is displaced, and each change has seen its key set. Add it to that set. */
static bool
keys_certify(const CommitGroup *group)
{
	for (const Item *item = group->items; item < group->items + group->nitems; item++)
	{
		int key = item->change->key;

		if (w.rows[LOCAL][key].displaced && plant != CERTIFY_DISPLACED)
			return false;
		if (TABLE_OF(key) != COUNTER_TABLE)
			continue;
		if (!versions_are_seen(w.versions, item->txn, key) && plant != CERTIFY_WITHOUT_KEY_SET)
			return false;
		if (plant != WORKER_LEAVES_NO_VERSIONS)
			versions_add(w.versions, item->txn, key);
	}
	return true;
}

/* Take note of a commit, and go on to the next commit group. */
static void
group_finish(const CommitGroup *group, bool with_tombstones)
{
	if (with_tombstones)
		tombstones_enter(w.tombstones, group->first, group->last);
	w.applied[group->last->origin] = group->last->seq;
	if (w.alone_until == NULL)
		queue_pop();
	else if (w.alone_until == group->last)
		w.alone_until = NULL;
}

/* Empty the queue, and ask all parallel workers to roll back. Return whether all are idle. */
static bool
workers_cancel(void)
{
	bool idle = true;

	w.nqueued = 0;
	for (Session *s = &w.sessions[1]; s <= &w.sessions[WORKERS]; s++)
	{
		s->cancelled = true;
		if (s->phase == PUBLISHED || s->phase == GAVE_UP || s->phase == DEAD)
			s->phase = IDLE;
		idle &= s->phase == IDLE;
	}
	return idle;
}
