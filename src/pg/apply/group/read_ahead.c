/*
 * read_ahead.c
 *	  Lets parallel workers read the pages that the next changes will need.
 *
 * One process waits for one page at a time, while the clients of an origin have waited for many at
 * once. A hint to the kernel is not enough, because only an index page tells which page is next. So
 * a second stream of each origin, its scout, runs ahead of apply. It gives small sets of changes to
 * readers (reader.c), which bring their pages into shared buffers.
 *
 * Readers write nothing. So this helps with all transactions: large ones, those with triggers or
 * conflicts, and those that update the same rows.
 *
 * Pages that are read too early are evicted again. So the origins that apply has served lately
 * share one limit. If apply returns to an origin after many changes of others, the scout of that
 * origin begins again at apply's place.
 */
#include "postgres.h"

#include "executor/instrument.h"
#include "miscadmin.h"
#include "utils/memutils.h"

#include "apply/group/read_ahead.h"
#include "node/progress/apply_status.h"
#include "server/compat_executor.h"
#include "support/backoff.h"
#include "support/settings.h"

#define SET_BYTES ((size_t) 128 * 1024)
#define SET_CHANGES 4
#define MAX_VALUE 1024 /* longer values are rarely in an index */
/* Sets of one origin that apply has not reached. */
#define MAX_AHEAD (2 * RP_APPLY_WORKERS_LIMIT)
/* A scout that is so many transactions behind apply seeks its place, and does not read up to it. */
#define SEEK_FROM 10000

/* Reads are slow if they take a third of a period, and longer than from the kernel's cache. */
#define PERIOD_US 10000
#define SLOW_READ_US 40
#define SLOW_FOR_US 1000000 /* how long that verdict lasts */
#define CHANGES_PER_LOOK 16
#define RETRY_MS 10000
/* Pages for so many changes fit into the buffers, beside those that apply is using. */
#define FITTING_CHANGES (NBuffers / 6)

typedef struct Place
{
	uint64 seq;
	uint64 change;
} Place;

typedef struct Scout
{
	RpStream *stream;
	Place at; /* the last change that it has read; seq 0: it has no position */
	bool in_transaction;
	RpChangeSet *set;      /* the changes that no reader has got yet */
	Place ends[MAX_AHEAD]; /* a ring: the last change of each set that a reader has got */
	uint64 posted;
	uint64 reached;   /* apply is past so many sets */
	uint64 served_at; /* `changes`, when apply last had a change of its origin */
} Scout;

static const RpPoolKind readers = {"rp_reader_main", SET_BYTES};

static Scout *scouts[RP_MAX_MEMBERS];
static uint64 changes = 0; /* that apply has reached */
static bool scouts_are_open = false;
static bool is_slow = false;
static RpBackoff retry;
/* The reads of all workers so far. */
static int64 workers_read_us = 0;
static int64 workers_reads = 0;

void
rp_read_ahead_count(RpMailbox *result)
{
	workers_read_us += result->read_us;
	workers_reads += result->reads;
	result->read_us = result->reads = 0;
}

bool
rp_reads_are_slow(void)
{
	static int64 since_us = 0;
	static int64 known_read_us = 0;
	static int64 known_reads = 0;
	static int64 slow_until_us = 0;
	int64 now_us = rp_monotonic_us();
	int64 read_us = rp_read_time_us() + workers_read_us - known_read_us;
	int64 reads = pgBufferUsage.shared_blks_read + workers_reads - known_reads;

	if (now_us - since_us < PERIOD_US)
		return is_slow;
	if (rp_eager_workers ||
		(read_us * 3 >= now_us - since_us && read_us >= reads * SLOW_READ_US && reads >= 4))
		slow_until_us = now_us + SLOW_FOR_US;
	since_us = now_us;
	known_read_us += read_us;
	known_reads += reads;
	is_slow = now_us < slow_until_us && rp_apply_workers > 0 && rp_backoff_is_due(&retry);
	return is_slow;
}

static bool
is_after(Place a, Place b)
{
	return a.seq > b.seq || (a.seq == b.seq && a.change > b.change);
}

static void
scouts_close(void)
{
	for (int slot = 0; slot < RP_MAX_MEMBERS; slot++)
	{
		if (scouts[slot] == NULL)
			continue;
		rp_stream_reset(scouts[slot]->stream);
		scouts[slot]->at.seq = 0;
	}
	scouts_are_open = false;
}

static bool
is_served_lately(const Scout *scout)
{
	return scout != NULL && scout->at.seq != 0 && changes - scout->served_at <= FITTING_CHANGES;
}

/* Return how many sets each scout may be ahead. */
static uint64
ahead_limit(RpNode *node)
{
	int sharing = 0;

	for (int slot = 0; slot < node->nmembers; slot++)
		sharing += is_served_lately(scouts[slot]);
	return Min(Max(FITTING_CHANGES / (SET_CHANGES * Max(sharing, 1)), 1), 2 * rp_apply_workers);
}

/* Return the scout of an origin, not far behind transaction seq. */
static Scout *
scout_of(RpNode *node, int slot, uint64 seq)
{
	Scout *scout = scouts[slot];

	if (scout == NULL)
	{
		scout = MemoryContextAllocZero(TopMemoryContext, sizeof(Scout));
		scout->set = MemoryContextAlloc(TopMemoryContext, SET_BYTES);
		scout->stream = rp_stream_create(node, slot);
		scouts[slot] = scout;
	}
	if (!is_served_lately(scout) || scout->at.seq + SEEK_FROM < seq)
	{
		rp_stream_reset(scout->stream);
		scout->set->slot = slot;
		scout->at = (Place) {seq - 1, 0};
		scout->in_transaction = false;
		scout->reached = scout->posted;
		scouts_are_open = true;
	}
	scout->served_at = changes;
	return scout;
}

/* Read the scout's next change. Returns false if it has not arrived yet. */
static bool
scout_step(Scout *scout, RpStreamChange *change)
{
	RpStreamStep step;

	do
	{
		P2pBegin begin;
		const P2pVector *deps;

		CHECK_FOR_INTERRUPTS();
		if (!scout->in_transaction)
		{
			if (!rp_stream_peek(scout->stream, scout->at.seq, &begin, &deps))
				return false;
			scout->at = (Place) {begin.seq, 0};
		}
		step = rp_stream_step(scout->stream);
		scout->in_transaction = step != RP_STREAM_COMMIT;
	} while (step == RP_STREAM_COMMIT);
	scout->at.change += step == RP_STREAM_CHANGE;
	return rp_stream_change(scout->stream, change);
}

/* Add changes after `applied` to the scout's set. Returns whether the set is complete. */
static bool
scout_fill(Scout *scout, Place applied)
{
	RpChangeSet *set = scout->set;
	RpStreamChange change;

	if (!is_after(scout->at, applied))
		rp_set_init(set, SET_BYTES, set->slot);
	while (set->used.changes < SET_CHANGES && set->used.bytes < SET_BYTES / 2)
	{
		if (!scout_step(scout, &change))
			return false;
		if (is_after(scout->at, applied) && change.tag != P2P_TAG_TRUNCATE &&
			rp_set_add(set, &change, MAX_VALUE) == NULL)
			break;
	}
	return true;
}

/* Give sets to readers, until all are busy or the scout is far enough ahead. */
static pg_noinline void
scout_run(RpNode *node, Scout *scout, Place applied)
{
	uint64 max_ahead = ahead_limit(node);
	RpPoolWorker *reader;

	while (scout->reached < scout->posted &&
		   !is_after(scout->ends[scout->reached % MAX_AHEAD], applied))
		scout->reached++;
	while (scout->posted - scout->reached < max_ahead && scout_fill(scout, applied) &&
		   ((reader = rp_pool_idle(&readers)) != NULL ||
			(reader = rp_pool_grow(&readers, rp_eager_workers ? 1 : rp_apply_workers)) != NULL))
	{
		rp_read_ahead_count(reader->mailbox);
		rp_pool_post(reader, scout->set);
		scout->ends[scout->posted++ % MAX_AHEAD] = scout->at;
		LWLockAcquire(&node->applying->lock, LW_EXCLUSIVE);
		node->applying->origins[scout->set->slot].changes_read_ahead += scout->set->used.changes;
		LWLockRelease(&node->applying->lock);
		rp_set_init(scout->set, SET_BYTES, scout->set->slot);
	}
}

void
rp_read_ahead(RpNode *node, int slot, uint64 seq, uint64 change)
{
	const Place place = {seq, change};

	if (++changes % CHANGES_PER_LOOK == 0)
		(void) rp_reads_are_slow();
	if (!is_slow)
		return;
	PG_TRY();
	{
		scout_run(node, scout_of(node, slot, seq), place);
	}
	PG_CATCH();
	{
		is_slow = false;
		rp_backoff_set(&retry, RETRY_MS);
		scouts_close();
		PG_RE_THROW();
	}
	PG_END_TRY();
}

void
rp_read_ahead_upkeep(void)
{
	if (scouts_are_open && !rp_reads_are_slow())
		scouts_close();
}
