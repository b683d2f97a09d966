/*
 * mark_timer.c
 *	  Decides when the marks of sequences (marks.c) are checked.
 *
 * Capture clears RpProgress.marks_current when it sees a sequence advance in the WAL. So a node
 * whose sequences are not used reads none of them. The same check ends first ids that run out.
 *
 * Called by the health worker.
 */
#include "postgres.h"

#include "access/xact.h"

#include "node/progress/leadership.h"
#include "node/progress/progress.h"
#include "node/status/faults.h"
#include "sequences/first_ids.h"
#include "sequences/mark_timer.h"
#include "sequences/marks.h"
#include "sequences/numbers.h"
#include "support/monotonic.h"

/* The shortest time between two checks of the sequences. */
#define MARKS_US INT64CONST(100000)

int64
rp_mark_timer_run(RpMarkTimer *timer, RpNode *node, int rest)
{
	pg_atomic_uint32 *current = &node->progress->marks_current;
	int64 before_us = rp_processor_us();
	List *ending = NIL;
	ListCell *cell;

	if (rp_monotonic_us() < timer->due_us)
		return timer->due_us;
	if (rp_node_faults(node) != 0 || rp_may_have_voids(node) ||
		pg_atomic_exchange_u32(current, 1) != 0)
		return PG_INT64_MAX;
	StartTransactionCommand();
	if (!timer->has_number)
		timer->has_number = rp_numbers_own(&timer->number, NULL);
	if (timer->has_number && !rp_marks_publish(timer->number, &ending))
		pg_atomic_write_u32(current, 0);
	foreach(cell, ending)
	{
		if (!rp_first_ids_try_end(lfirst_oid(cell)))
			pg_atomic_write_u32(current, 0);
		else if (list_length(ending) > 1)
		{
			/* clients must not wait for this lock while the worker waits for the next one */
			pg_atomic_write_u32(current, 0);
			break;
		}
	}
	CommitTransactionCommand();
	timer->due_us = rp_monotonic_us() + Max(MARKS_US, rest * (rp_processor_us() - before_us));
	return timer->due_us;
}
