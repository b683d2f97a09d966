/*
 * bounds.c
 *	  Tells the other nodes where to continue the whole sequences of the leader.
 *
 * A *bound* is a state of the sequence, a margin ahead of its last value. Before a commit, a
 * transaction compares each sequence that it has used with the last committed bound. It sends a new
 * one if half of the margin is used, or if the sequence has gone back. So a value is never
 * confirmed before its bound, whichever transaction has logged or cached it.
 *
 * nextval() has no hook, but it keeps a lock until the end of the transaction. It also assigns a
 * transaction id once in 32 values, so transactions without writes renew the bound, too.
 *
 * The last bound in the leader's log counts. Two locks for each sequence make that right:
 *
 *	  RENEWS	a sender holds it from before it reads the state until its commit has returned. A
 *				transaction waits for it only if the committed bound does not cover its values
 *	  LOWERS	a sender also holds this one if its bound is before the last one. All wait for it
 */
#include "postgres.h"

#include "catalog/dependency.h"
#include "catalog/pg_class.h"
#include "catalog/pg_sequence.h"
#include "utils/lsyscache.h"

#include "sequences/bounds.h"
#include "sequences/divide.h"
#include "sequences/marks.h"
#include "server/compat_locks.h"
#include "server/processes.h"
#include "tables/excluded.h"

/* The margin is this part of the steps that are left, and at most MAX_MARGIN_STEPS. */
#define MARGIN_PARTS 32
#define MAX_MARGIN_STEPS 1000

typedef enum BoundLock
{
	RENEWS = 1,
	LOWERS
} BoundLock;

/* The state of a sequence, and the values at the middle and the end of the margin after it. */
typedef struct Margin
{
	bool ascends;
	bool is_called;
	int64 last;
	int64 middle;
	int64 end;
} Margin;

List *
rp_sequences_used(void)
{
	List *relations = rp_own_written_relations();
	ListCell *cell;

	foreach(cell, relations)
	{
		if (get_rel_relkind(lfirst_oid(cell)) != RELKIND_SEQUENCE)
			relations = foreach_delete_current(relations, cell);
	}
	return relations;
}

bool
rp_sequence_is_altered(Oid relation)
{
	return rp_relation_is_locked(relation, ShareRowExclusiveLock);
}

bool
rp_sequence_is_local(Oid relation)
{
	Oid table;
	int32 column;

	return get_rel_relkind(relation) != RELKIND_SEQUENCE ||
		   get_rel_persistence(relation) != RELPERSISTENCE_PERMANENT ||
		   ((sequenceIsOwned(relation, DEPENDENCY_AUTO, &table, &column) ||
			 sequenceIsOwned(relation, DEPENDENCY_INTERNAL, &table, &column)) &&
			rp_table_is_excluded(table));
}

/* A sequence that was not called has no margin. The arithmetic is unsigned, so that it can wrap. */
static Margin
margin_read(Oid relation)
{
	P2pSequence sequence;
	Margin margin;
	uint64 increment;
	uint64 steps;
	uint64 last;

	if (!rp_sequence_read(relation, &sequence))
		elog(ERROR, "cache lookup failed for sequence %u", relation);
	rp_sequence_state(relation, &margin.last, &margin.is_called);
	margin.ascends = sequence.increment > 0;
	increment = (uint64) sequence.increment;
	last = (uint64) margin.last;
	steps = margin.ascends ? ((uint64) sequence.max - last) / increment
						   : (last - (uint64) sequence.min) / -increment;
	steps = margin.is_called ? Min(steps / MARGIN_PARTS, MAX_MARGIN_STEPS) : 0;
	margin.middle = (int64) (last + steps / 2 * increment);
	margin.end = (int64) (last + steps * increment);
	return margin;
}

/* Return whether a bound is between a value and the end of a margin. */
static bool
is_within(const RpLed *led, int64 from, const Margin *margin)
{
	return led->is_called == margin->is_called &&
		   (margin->ascends ? from <= led->bound && led->bound <= margin->end
							: from >= led->bound && led->bound >= margin->end);
}

bool
rp_bound_holds(const RpLed *led)
{
	Margin margin = margin_read(led->relation);

	return is_within(led, margin.last, &margin);
}

static bool
bound_lock(Oid relation, BoundLock lock, LOCKMODE mode, bool waits)
{
	LOCKTAG tag;

	SET_LOCKTAG_OBJECT(tag, MyDatabaseId, SequenceRelationId, relation, lock);
	return LockAcquire(&tag, mode, false, !waits) != LOCKACQUIRE_NOT_AVAIL;
}

/* Return whether this transaction must send a bound. If so, it has the locks for that. */
static bool
renewal_begin(Oid relation, RpLed *led)
{
	Margin drawn = margin_read(relation);
	Margin now;
	bool is_covered;

	(void) bound_lock(relation, LOWERS, ShareLock, true);
	UnlockDatabaseObject(SequenceRelationId, relation, LOWERS, ShareLock);
	if (!rp_led_read(relation, led) || !led->is_whole)
		return false;
	now = margin_read(relation);
	if (is_within(led, drawn.middle, &now) || rp_sequence_is_local(relation))
		return false;
	is_covered = is_within(led, drawn.last, &now);
	if (!bound_lock(relation, RENEWS, ExclusiveLock, !is_covered))
		return false;
	(void) rp_led_read(relation, led);
	now = margin_read(relation);
	if (!is_within(led, is_covered ? drawn.middle : drawn.last, &now))
		return true;
	UnlockDatabaseObject(SequenceRelationId, relation, RENEWS, ExclusiveLock);
	return false;
}

/* A command has changed the state on the other nodes, too. Its lock keeps other senders away. */
bool
rp_bound_renew(Oid relation)
{
	bool is_altered = rp_sequence_is_altered(relation);
	Margin margin;
	RpLed led = {0};

	if (is_altered ? !rp_led_read(relation, &led) || !led.is_whole || rp_sequence_is_local(relation)
				   : !renewal_begin(relation, &led))
		return led.is_whole;
	margin = margin_read(relation);
	if (!is_altered && !is_within(&led, led.bound, &margin))
	{
		(void) bound_lock(relation, LOWERS, ExclusiveLock, true);
		margin = margin_read(relation);
	}
	led.bound = margin.end;
	led.is_called = margin.is_called;
	rp_led_store(&led);
	rp_mark_send_led(&led, RP_MARK_BOUND);
	return true;
}

void
rp_bound_take(const RpLed *led)
{
	if (!rp_sequence_is_local(led->relation))
		rp_sequence_state_set(led->relation, led->bound, led->is_called);
}

/* A session keeps the values that it has cached, even if its nextval() was refused. */
void
rp_bound_resume(Oid relation)
{
	RpLed led;

	if (!rp_led_read(relation, &led) || !led.is_whole)
		return;
	rp_sequence_caches_drop(relation);
	rp_bound_take(&led);
}
