/*
 * queue.c
 *	  The apply worker reads commit groups into its queue, and hands them to parallel workers.
 */
#include <string.h>

#include "history.h"
#include "queue.h"

static void updates_skip(CommitGroup *group);

/* Queue the next commit group of an origin, if its past is applied or queued. */
void
queue_extend(int origin)
{
	CommitGroup *group = &w.queue[w.nqueued];
	int known[ORIGINS];
	int first;

	if (w.nqueued == MAX_QUEUED)
		return;
	memcpy(known, w.applied, sizeof(known));
	known[LOCAL] = w.decoded;
	for (const CommitGroup *g = w.queue; g < group; g++)
		known[g->last->origin] = g->last->seq;
	first = known[origin] + 1;
	for (int n = 1 + any(MAX_GROUP); n > 0 && known[origin] < w.seen[origin][origin]; n--)
		if (plant == IGNORE_DEPS || txn_is_ready(&w.log[origin][known[origin] + 1], known))
			known[origin]++;
	if (known[origin] < first)
		return;
	group_read(group, &w.log[origin][first], &w.log[origin][known[origin]]);
	updates_skip(group);
	for (const CommitGroup *g = w.queue; g < group; g++)
		for (int i = 0; i < g->nitems; i++)
			if (any(100) < w.hint_percent)
				group->hint[g->items[i].change->key] = g->last;
	if (plant != FLOOR_WHEN_FIRST && plant != FLOOR_AT_COMMIT)
		floor_raise(LOCAL, plant == FLOOR_OF_FIRST ? group->first : group->last);
	w.nqueued++;
}

/* Give any commit group that has not begun to a parallel worker, if that is idle. */
void
queue_dispatch(int worker)
{
	Session *s = &w.sessions[worker];
	int position = any(MAX_QUEUED);
	CommitGroup *group = &w.queue[position];

	if (position >= w.nqueued || s->phase != IDLE || group->worker != APPLY || group->given_up ||
		(position == 0 && w.sessions[APPLY].phase != IDLE))
		return;
	group->worker = worker;
	s->group = *group;
	s->cancelled = false;
	s->phase = WRITING;
}

/* Remove the first commit group. */
void
queue_pop(void)
{
	memmove(w.queue, w.queue + 1, (size_t) --w.nqueued * sizeof(CommitGroup));
}

/* Make a commit group of consecutive transactions, in which nothing is skipped. */
void
group_read(CommitGroup *group, const Txn *first, const Txn *last)
{
	*group = (CommitGroup) {.first = first, .last = last};
	for (const Txn *txn = first; txn <= last; txn++)
		for (int i = 0; i < txn->nchanges; i++)
			group->items[group->nitems++] = (Item) {.txn = txn,
													.change = &txn->changes[i],
													.old_count = txn->changes[i].old_count};
}

/* Mark the updates that the next change of their key supersedes. */
static void
updates_skip(CommitGroup *group)
{
	Item *latest[MAX_KEYS] = {0};

	for (Item *item = group->items; item < group->items + group->nitems; item++)
	{
		const Change *c = item->change;
		Item *previous = latest[c->key];

		latest[c->key] = item;
		if (previous == NULL || previous->change->op != P2P_OP_UPDATE || c->op != P2P_OP_UPDATE ||
			(c->toast_unchanged && plant != SKIP_BEFORE_TOAST) ||
			(c->old_count != previous->change->row.count && plant != SKIP_ANY_OLD_ROW) ||
			(TABLE_OF(c->key) == UNIQUE_TABLE && plant != SKIP_WITH_UNIQUE))
			continue;
		previous->skipped = true;
		item->old_count = previous->old_count;
		item->first_skipped =
			previous->first_skipped != NULL ? previous->first_skipped : previous->txn;
	}
}
