/*
 * first_join.c
 *	  Divides the sequences of a group of one before it gets a second member.
 *
 * The only member of a group leaves sequences as their users have defined them. The joining node
 * copies their states after its admission, so it continues after all consecutive values, cached
 * ones included.
 *
 * Dividing a sequence waits for the transactions that have used it. Clients use sequences in any
 * order, so a transaction that locked several would deadlock with them. Therefore each sequence
 * has a transaction of its own. After an error or a crash, the next attempt divides the rest.
 *
 * The admission itself holds RP_LOCK_NUMBERS (numbers.c). So it sees each new sequence, or the
 * commit of that sequence sees the new member.
 *
 * Called by join/admission/admission.c.
 */
#include "postgres.h"

#include "executor/spi.h"
#include "miscadmin.h"
#include "storage/lmgr.h"
#include "storage/proc.h"
#include "utils/guc.h"
#include "utils/lsyscache.h"

#include "query/catalog.h"
#include "sequences/divide.h"
#include "sequences/first_join.h"
#include "sequences/marks.h"
#include "sequences/numbers.h"
#include "sequences/unusual.h"
#include "support/attempt.h"
#include "support/monotonic.h"
#include "support/own_lock.h"

/* How long one attempt waits for a transaction that has used a sequence. No client waits. */
#define USER_TIMEOUT_MS 5000
/* How long it then waits for the lock, at least. Clients that need the sequence wait meanwhile. */
#define LOCK_TIMEOUT_MS 1000

/* Set lock_timeout until the current nesting level of the settings ends. */
static void
lock_timeout_set(int64 ms)
{
	(void) set_config_option("lock_timeout", psprintf(INT64_FORMAT, ms), PGC_USERSET, PGC_S_SESSION,
							 GUC_ACTION_SAVE, true, 0, false);
}

/*
 * Wait for the present users of a sequence, outside of the queue of its lock. Return how long to
 * wait for the next ones, which probably take as long.
 */
static int64
users_await(Oid relation)
{
	int64 began_us = rp_monotonic_us();
	LOCKTAG tag;

	SET_LOCKTAG_RELATION(tag, MyDatabaseId, relation);
	lock_timeout_set(USER_TIMEOUT_MS);
	WaitForLockers(tag, ShareRowExclusiveLock, false);
	return LOCK_TIMEOUT_MS + 2 * (rp_monotonic_us() - began_us) / 1000;
}

/* Lock a sequence, and divide it unless it is divided or gone by then. */
static void
sequence_divide(Oid relation)
{
	P2pSequence sequence;
	RpCatalog catalog;
	uint32 number;
	uint32 step;

	LockRelationOid(relation, ShareRowExclusiveLock);
	if (!rp_unusual_is_due(relation, &sequence) || !rp_numbers_own(&number, &step))
		return;
	rp_catalog_open(&catalog);
	rp_position_store(relation, rp_sequence_position(relation, &sequence));
	rp_catalog_close(&catalog);
	rp_unusual_block_choose(relation, number % P2P_NUMBERS_LEAST_STEP);
	rp_unusual_record(relation);
	rp_sequences_divide(list_make1_oid(relation), number, step, false);
}

/* Callback of rp_attempt_if(). */
static void
sequence_await(void *relation)
{
	int level = NewGUCNestLevel();

	lock_timeout_set(users_await(*(Oid *) relation));
	sequence_divide(*(Oid *) relation);
	AtEOXact_GUC(true, level);
}

static bool
is_timeout(int sqlerrcode)
{
	return sqlerrcode == ERRCODE_LOCK_NOT_AVAILABLE;
}

void
rp_first_join_prepare(void)
{
	P2pSequence sequence;
	ListCell *cell;

	foreach(cell, rp_numbers_have_peers() ? NIL : rp_sequences_find(NIL))
	{
		const char *name = get_rel_name(lfirst_oid(cell));

		if (name == NULL || !rp_unusual_is_due(lfirst_oid(cell), &sequence))
			continue;
		if (rp_attempt_if(sequence_await, &lfirst_oid(cell), is_timeout) != NULL)
			ereport(
				ERROR, errcode(ERRCODE_LOCK_NOT_AVAILABLE),
				errmsg("a transaction that has used sequence \"%s\" is still open on the sponsor",
					   name),
				errhint(
					"The join continues when it has ended. The view pg_locks shows its session."));
		SPI_commit();
	}
}

void
rp_first_join_complete(void)
{
	P2pSequence sequence;
	ListCell *cell;
	int level;

	if (rp_numbers_have_peers())
		return;
	level = NewGUCNestLevel();
	/* in a deadlock, the admission gives up before a client does */
	lock_timeout_set(Min(DeadlockTimeout / 4 + 1, LOCK_TIMEOUT_MS));
	rp_own_lock(RP_LOCK_NUMBERS, RP_EXCLUSIVE);
	foreach(cell, rp_sequences_find(NIL))
	{
		if (rp_unusual_is_due(lfirst_oid(cell), &sequence))
			sequence_divide(lfirst_oid(cell));
	}
	AtEOXact_GUC(true, level);
}
