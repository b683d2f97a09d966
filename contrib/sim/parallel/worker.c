/*
 * worker.c
 *	  A parallel worker, which applies a commit group ahead of time if all its changes are
 *	  simple.
 */
#include "history.h"
#include "session.h"
#include "worker.h"

static bool hint_waits(const Session *s);
static bool item_apply(Session *s, const Item *item);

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
			if (s->next_item == s->group.nitems)
				s->phase = WRITTEN;
			else if (!hint_waits(s) && !item_apply(s, &s->group.items[s->next_item]))
				session_release(s, GAVE_UP);
			break;
		case CERTIFIED:
			session_log(s);
			break;
		case LOGGED:
			session_show(s);
			break;
		case VISIBLE:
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

/* Return whether the next change waits for an earlier commit group with the same key. */
static bool
hint_waits(const Session *s)
{
	const Txn *awaited;

	if (s->next_item == s->group.nitems)
		return false;
	awaited = s->group.hint[s->group.items[s->next_item].change->key];
	return awaited != NULL && w.seen[LOCAL][awaited->origin] < awaited->seq;
}

/* Apply one change. Return false to give up. */
static bool
item_apply(Session *s, const Item *item)
{
	const Change *c = item->change;
	const Row *old = row_read(s, c->key)->displaced ? &(Row) {0} : row_read(s, c->key);
	int unique = plant == UPDATE_IGNORES_UNIQUE && c->op == P2P_OP_UPDATE ? 0 : c->row.unique;

	if (!item->skipped)
	{
		unsigned blockers = table_lock(s, TABLE_OF(c->key));

		if (blockers != 0)
			return plant == WORKER_WAITS_FOR_TABLE && session_wait(s, blockers);
		if (row_blockers(s, c->key, unique) != 0 || row_neighbour(s, c) >= 0 ||
			!item_is_simple(item, old))
			return false;
		row_write(s, c->key, item_row(item, old));
	}
	s->next_item++;
	return true;
}
