/*
 * takeover.c
 *	  Lets the sequences of a new leader pass the values of the earlier leaders.
 *
 * A divided sequence has marks, so a failover reads no table for it. Other sequences continue after
 * the values in their columns. So do all sequences of the node that switches the mode on.
 *
 * Called by leader/takeover.c.
 */
#include "postgres.h"

#include "storage/lmgr.h"
#include "utils/fmgrprotos.h"
#include "utils/lsyscache.h"

#include "sequences/divide.h"
#include "sequences/marks.h"
#include "sequences/takeover.h"
#include "support/attempt.h"

typedef struct Takeover
{
	Oid relation;
	bool is_first;
} Takeover;

/* Let a sequence continue after the values in its columns. */
static void
sequence_raise(Oid relation, const P2pSequence *sequence)
{
	int64 last;
	int64 next;
	bool called;

	rp_sequence_state(relation, &last, &called);
	if (sequence->increment > 0 && rp_sequence_skip_rows(relation, &last) &&
		p2p_sequence_next(sequence, last + 1, &next))
		(void) DirectFunctionCall3(setval3_oid, ObjectIdGetDatum(relation), Int64GetDatum(next),
								   BoolGetDatum(false));
}

/* Callback of rp_attempt_if(). */
static void
sequence_advance(void *arg)
{
	const Takeover *takeover = arg;
	Oid relation = takeover->relation;
	P2pSequence sequence;

	LockRelationOid(relation, AccessShareLock);
	if (rp_sequence_read(relation, &sequence) &&
		(takeover->is_first || !p2p_sequence_is_divided(&sequence)))
		sequence_raise(relation, &sequence);
	else
		rp_marks_skip(list_make1_oid(relation));
}

void
rp_sequence_take_over(Oid relation, bool is_first)
{
	Takeover takeover = {relation, is_first};
	const ErrorData *error = rp_attempt_if(sequence_advance, &takeover, rp_is_no_cancellation);

	if (error != NULL)
		ereport(WARNING,
				errmsg("could not raise sequence \"%s\": %s", get_rel_name(relation),
					   error->message),
				errhint("It may return values that are in use. Call setval()."));
}
