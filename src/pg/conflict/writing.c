/*
 * writing.c
 *	  Begins and aborts a local transaction in which a worker writes the rows of users' tables.
 *
 * Apply, repairs, feeds, joins and placed tables all write rows with the same code. That code notes
 * work for the end of the transaction, in memory of the process: triggers to fire, constraints to
 * check, tombstones to keep. A note that survived an abort would point into freed memory, or take
 * effect with the next commit. A callback of the server cannot forget them, because some must wait
 * until the abort has released the transaction's resources.
 *
 * So each writer uses these two functions, whichever notes it expects to have made. A module that
 * keeps such notes adds a line to rp_writing_abort().
 */
#include "postgres.h"

#include "access/xact.h"
#include "utils/snapmgr.h"

#include "conflict/key_set.h"
#include "conflict/writing.h"
#include "rows/deferred.h"
#include "rows/key_notes.h"
#include "rows/transaction.h"
#include "rows/triggers.h"
#include "versions/key_index.h"
#include "versions/new_keys.h"

void
rp_writing_begin(void)
{
	Assert(!IsTransactionOrTransactionBlock() && !rp_triggers_are_firing());
	StartTransactionCommand();
	PushActiveSnapshot(GetTransactionSnapshot());
}

void
rp_writing_abort(void)
{
	/* before the abort, which could record the seq as the origin's progress */
	rp_apply_origin_forget();
	AbortOutOfAnyTransaction();
	rp_keyindex_abort();
	rp_keysets_abort();
	rp_new_keys_abort();
	rp_deferred_abort();
	rp_key_notes_abort();
	rp_triggers_abort();
	rp_relations_abort();
}
