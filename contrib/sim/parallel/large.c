/*
 * large.c
 *	  A parallel worker applies a large transaction outside the commit order.
 *
 * Meanwhile the apply worker commits other origins' transactions that do not depend on it. The
 * large one takes its place in the commit order when it is certified. Until then, its locks keep
 * its rows as it has judged them. Any transaction counts as large here.
 */
#include "certify.h"
#include "group.h"
#include "history.h"
#include "large.h"
#include "progress.h"

static bool txn_fits(const Txn *txn);

/* Give the next transaction of an origin to a parallel worker, if both are ready. */
void
large_dispatch(int origin, int worker)
{
	Session *s = &w.sessions[worker];
	const Txn *txn = &w.log[origin][w.applied[origin] + 1];

	if (large_is_open() || s->phase != IDLE || w.applied[origin] == w.seen[origin][origin] ||
		!txn_fits(txn))
		return;
	group_read(&w.large, &txn, 1);
	group_raise_floor(&w.large);
	w.large.is_large = true;
	w.large.worker = worker;
	s->group = w.large;
	s->cancelled = false;
	s->phase = WRITING;
}

/* Return whether a transaction is not queued, its past is applied, and it has no counter. */
static bool
txn_fits(const Txn *txn)
{
	int known[ORIGINS];

	for (int o = 0; o < ORIGINS; o++)
		known[o] = o == LOCAL ? w.decoded : w.applied[o];
	if (!txn_is_ready(txn, known))
		return false;
	for (int i = 0; i < w.nqueued; i++)
		group_advance(&w.queue[i], known);
	for (int i = 0; i < txn->nchanges; i++)
		if (TABLE_OF(txn->changes[i].key) == COUNTER_TABLE)
			return false;
	return known[txn->origin] < txn->seq;
}

/* Return whether a parallel worker has a large transaction. */
bool
large_is_open(void)
{
	return w.large.worker != APPLY;
}

/* Return whether the apply worker must queue nothing more until the large transaction has ended. */
bool
large_is_due(void)
{
	Phase phase = w.sessions[w.large.worker].phase;

	if (plant == LARGE_TOMBSTONES_LATE && (phase == VISIBLE || phase == PUBLISHED))
		return false;
	return large_is_open() && phase != WRITING;
}

/* React to the worker. The apply worker is between transactions, and its queue is empty. */
void
large_attend(void)
{
	Session *s = &w.sessions[w.large.worker];

	if (s->phase == WRITTEN && !s->cancelled)
	{
		if ((w.large.certified || certify_tombstones(&w.large)) && certify_keys(&w.large))
			s->phase = CERTIFIED;
		else
			s->cancelled = true;
	}
	else if (s->phase == PUBLISHED || s->phase == GAVE_UP || s->phase == DEAD)
	{
		if (progress_covers(&w.large))
		{
			group_enter_tombstones(&w.large, w.tombstones);
			group_advance(&w.large, w.applied);
		}
		else
			w.alone[w.nalone++] = w.large.txns[0];
		w.large.worker = APPLY;
		s->phase = IDLE;
	}
}

/* The planted bug that certifies as soon as all is written, whatever the apply worker is doing. */
void
large_certify_early(void)
{
	if (large_is_open() && w.sessions[w.large.worker].phase == WRITTEN && !w.large.certified)
		w.large.certified = certify_tombstones(&w.large);
}
