/*
 * worker.c
 *	  A parallel worker, which applies a commit group ahead of time if all its changes are
 *	  simple.
 *
 * The worker passes over the changes twice. The first pass postpones a change that would wait for
 * an earlier commit group, and the later changes that are linked to it. The second pass writes
 * these. A table with a second unique key keeps its order, because there the changes of different
 * rows can conflict.
 */
#include "history.h"
#include "progress.h"
#include "session.h"
#include "worker.h"

static bool write_step(Session *s);
static bool item_must_be_postponed(const CommitGroup *group, const Item *item);
static bool keys_kept_order(const CommitGroup *group);
static bool item_waits(const Item *item);
static bool hint_waits(const Session *s);
static bool item_apply(Session *s, Item *item);
static bool conflict_resolve(Session *s, Item *item, const Row *old);

/* Take one step. The apply worker ends the phases in which there is nothing to do here. */
void
worker_step(Session *s)
{
	if (s->cancelled && (s->phase == WRITING || s->phase == WRITTEN) &&
		!(plant == HINT_IGNORES_CANCEL && hint_waits(s)))
		session_release(s, GAVE_UP);
	switch (s->phase)
	{
		case WRITING:
			if (!write_step(s))
				session_release(s, GAVE_UP);
			break;
		case CERTIFIED:
			session_log(s);
			break;
		case LOGGED:
			session_show(s);
			break;
		case VISIBLE:
			if (plant == VECTOR_AFTER_COMMIT)
				progress_write_vector(&s->group);
			if (plant != PUBLISH_WITH_ORIGIN)
				s->origin_held = LOCAL;
			s->phase = PUBLISHED;
			totals.parallel++;
			break;
		case IDLE:
		case PUBLISHED:
			s->origin_held = LOCAL;
			break;
		case WRITTEN:
		case GAVE_UP:
		case DEAD:
			break;
	}
}

/* Return the transaction by whose past a change is judged. */
const Txn *
item_judge(const Item *item)
{
	return item->first_skipped != NULL && plant != SKIP_BY_OWN_DEPS ? item->first_skipped
																	: item->txn;
}

/* Return whether a change finds the row that its origin expects. */
bool
item_is_simple(const Item *item, const Row *row)
{
	if (item->change->op == P2P_OP_INSERT)
		return !row->exists;
	if (!row->exists)
		return plant == DELETE_MISSING_ROW && item->change->op == P2P_OP_DELETE;
	if (plant == ANY_OLDER_ROW)
		return !txn_is_greater(row->xmin, item_judge(item));
	if (item->change->op == P2P_OP_UPDATE && row->count != item->old_count && plant != ANY_OLD_ROW)
		return false;
	if (row->xmin != NULL && row->xmin->origin == LOCAL && row->xmin->seq > w.decoded)
		return plant == UNDECODED_IS_ANCIENT;
	return txn_has_seen(item_judge(item), row->xmin);
}

/* Return the row that a change stores over old. */
Row
item_row(const Item *item, const Row *old)
{
	Row row = item->change->row;

	if (item->change->toast_unchanged && old->exists && txn_has_seen(item->txn, old->writer))
		row.toast = old->toast;
	return row;
}

/* Write or postpone one change, or wait. Return false to give up. */
static bool
write_step(Session *s)
{
	CommitGroup *group = &s->group;
	Item *item;

	if (s->next_item == group->nitems && !s->in_postponed)
	{
		s->in_postponed = true;
		s->next_item = 0;
	}
	while (s->in_postponed && s->next_item < group->nitems && !group->items[s->next_item].postponed)
		s->next_item++;
	if (s->next_item == group->nitems)
	{
		s->phase = WRITTEN;
		return plant == POSTPONE_UNCHECKED || keys_kept_order(group);
	}
	item = &group->items[s->next_item];
	if (!s->in_postponed && item_must_be_postponed(group, item))
		item->postponed = true;
	else if (item_waits(item))
		return true;
	else if (!item->skipped && !item_apply(s, item))
		return false;
	/* only a planted bug waits for a lock */
	if (s->waits_for == 0)
		s->next_item++;
	return true;
}

/* Return whether the first pass leaves a change to the second. */
static bool
item_must_be_postponed(const CommitGroup *group, const Item *item)
{
	if (TABLE_OF(item->change->key) == UNIQUE_TABLE && plant != POSTPONE_WITH_UNIQUE)
		return false;
	return item_waits(item) || (item->previous >= 0 && group->items[item->previous].postponed);
}

/* Return whether no change was written before an earlier one of its true key. Links can miss. */
static bool
keys_kept_order(const CommitGroup *group)
{
	unsigned postponed = 0;

	for (const Item *item = group->items; item < group->items + group->nitems; item++)
	{
		if (item->skipped)
			continue;
		if (item->postponed)
			postponed |= BIT(item->change->key);
		else if (postponed & BIT(item->change->key))
			return false;
	}
	return true;
}

/* Return whether an earlier commit group with the key of a change is not visible yet. */
static bool
item_waits(const Item *item)
{
	return item->after != NULL && w.seen[LOCAL][item->after->origin] < item->after->seq;
}

/* Return whether the next change waits for an earlier commit group. */
static bool
hint_waits(const Session *s)
{
	return s->next_item < s->group.nitems && item_waits(&s->group.items[s->next_item]);
}

/* Apply one change. Return false to give up. */
static bool
item_apply(Session *s, Item *item)
{
	const Change *c = item->change;
	const Row *old = row_read(s, c->key)->displaced ? &(Row) {0} : row_read(s, c->key);
	int unique = plant == UPDATE_IGNORES_UNIQUE && c->op == P2P_OP_UPDATE ? 0 : c->row.unique;
	unsigned blockers = table_lock(s, TABLE_OF(c->key));

	if (blockers != 0)
		return plant == WORKER_WAITS_FOR_TABLE && session_wait(s, blockers);
	s->waits_for = 0;
	if (row_blockers(s, c->key, unique) != 0 || row_neighbour(s, c) >= 0 ||
		!txn_has_seen(item_judge(item), s->deleted[c->key]))
		return false;
	if (!item_is_simple(item, old))
		return s->group.is_large && conflict_resolve(s, item, old);
	row_write(s, c->key, item_row(item, old));
	if (c->op == P2P_OP_DELETE && plant != WORKER_IGNORES_DELETES && plant != BOTH_IGNORE_DELETES)
		s->deleted[c->key] = item->txn;
	return true;
}

/*
 * Let the greater version win, if an update or delete of a large transaction finds a row. Return
 * false to give up. A loser locks the row, because the conflict must still be the same at the
 * commit.
 */
static bool
conflict_resolve(Session *s, Item *item, const Row *old)
{
	const Change *c = item->change;
	Row row = c->row;

	if (c->op == P2P_OP_INSERT || !old->exists)
		return false;
	/* the version of a local row is known only when capture has read its commit */
	if (old->xmin != NULL && old->xmin->origin == LOCAL && old->xmin->seq > w.decoded)
		tombstones_complete();
	if (!item_resolve(item, old, NULL))
	{
		if (plant != LARGE_LOSER_UNLOCKED)
			row_lock(s, c->key);
		return true;
	}
	if (c->toast_unchanged)
	{
		/* the stored value is not the one that the origin has left unchanged */
		if (plant != LARGE_KEEPS_TOAST)
			return false;
		row.toast = old->toast;
	}
	row_write(s, c->key, row);
	return true;
}
