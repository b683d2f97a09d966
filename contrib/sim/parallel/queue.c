/*
 * queue.c
 *	  The apply worker reads commit groups into its queue, and hands them to parallel workers.
 */
#include <string.h>

#include "group.h"
#include "history.h"
#include "large.h"
#include "queue.h"

static int txns_choose(const Txn **txns);
static void keys_link(CommitGroup *group);
static void updates_skip(CommitGroup *group);

/* Queue a commit group. The past of each transaction is applied, queued or earlier in the group. */
void
queue_extend(void)
{
	CommitGroup *group = &w.queue[w.nqueued];
	const Txn *txns[MAX_GROUP];
	int ntxns;

	if (w.nqueued == MAX_QUEUED || large_is_due() || (ntxns = txns_choose(txns)) == 0)
		return;
	group_read(group, txns, ntxns);
	keys_link(group);
	updates_skip(group);
	if (plant != FLOOR_WHEN_FIRST && plant != FLOOR_AT_COMMIT)
		group_raise_floor(group);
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

/* Choose the transactions of the next commit group, and return how many there are. */
static int
txns_choose(const Txn **txns)
{
	const Txn *large = large_is_open() ? w.large.txns[0] : NULL;
	int origin = 1 + any(ORIGINS - 1);
	int known[ORIGINS];
	int ntxns = 0;

	memcpy(known, w.applied, sizeof(known));
	known[LOCAL] = w.decoded;
	if (large != NULL && plant == LARGE_COUNTS_AS_QUEUED)
		known[large->origin] = large->seq;
	for (int i = 0; i < w.nqueued; i++)
		group_advance(&w.queue[i], known);
	for (int n = 1 + any(MAX_GROUP); n > 0; n--)
	{
		const Txn *txn = &w.log[origin][known[origin] + 1];

		if (known[origin] < w.seen[origin][origin] && txn != large &&
			(plant == IGNORE_DEPS || txn_is_ready(txn, known)))
		{
			txns[ntxns++] = txn;
			known[origin]++;
		}
		if (any(3) > 0)
			origin = 1 + any(ORIGINS - 1);
	}
	return ntxns;
}

/*
 * Link each change to earlier changes of its key, in this commit group and in queued ones. Keys are
 * compared by their bytes, so 1.0 and 1.00 remain unlinked although they are one key.
 */
static void
keys_link(CommitGroup *group)
{
	const Txn *queued[MAX_KEYS] = {0};
	int latest[MAX_KEYS][2];

	memset(latest, -1, sizeof(latest));
	for (const CommitGroup *g = w.queue; g < group; g++)
		for (int i = 0; i < g->nitems; i++)
			if (any(100) < w.hint_percent)
				queued[g->items[i].change->key] = group_last(g);
	for (int i = 0; i < group->nitems; i++)
	{
		Item *item = &group->items[i];
		int key = item->change->key;
		bool respelled = any(100) < w.respelled_percent;

		item->after = respelled ? NULL : queued[key];
		item->previous = latest[key][respelled];
		latest[key][respelled] = i;
	}
}

/* Mark the updates that the next change of their key supersedes. */
static void
updates_skip(CommitGroup *group)
{
	for (Item *item = group->items; item < group->items + group->nitems; item++)
	{
		const Change *c = item->change;
		Item *previous = item->previous < 0 ? NULL : &group->items[item->previous];

		if (previous == NULL || previous->change->op != P2P_OP_UPDATE || c->op != P2P_OP_UPDATE ||
			(previous->txn->origin != item->txn->origin && plant != SKIP_OTHER_ORIGIN) ||
			(c->toast_unchanged && plant != SKIP_BEFORE_TOAST) ||
			(c->old_count != previous->change->row.count && plant != SKIP_ANY_OLD_ROW) ||
			(TABLE_OF(c->key) == UNIQUE_TABLE && plant != SKIP_WITH_UNIQUE))
			continue;
		previous->skipped = true;
		for (Item *between = previous + 1; between < item; between++)
			between->amid_skip |= TABLE_OF(between->change->key) == TABLE_OF(c->key);
		item->old_count = previous->old_count;
		item->first_skipped =
			previous->first_skipped != NULL ? previous->first_skipped : previous->txn;
	}
}
