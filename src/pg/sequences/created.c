/*
 * created.c
 *	  Divides a new sequence only when its transaction commits.
 *
 * A migration fills a new table, and the application expects the ids 1, 2, 3. No other session or
 * node can use the sequence before the commit. So it keeps the user's definition until then, and
 * every command and function works on it as on a single server.
 *
 * These values belong to all nodes' numbers. So the transaction ends with the position of the
 * sequence (marks.c), and each node continues from there. That depends on no row, and on no call of
 * nextval() on another node. Apply also divides only at its commit, so that the commands find the
 * same definitions as on their origin. fill.c has the exception.
 *
 * The origin also takes the values that follow, for its later transactions (first_ids.c).
 *
 * With replp2p.replicate_ddl off, a user may create the same sequence on each node. It does not
 * wait.
 */
#include "postgres.h"

#include "access/relation.h"
#include "access/xact.h"
#include "utils/memutils.h"
#include "utils/rel.h"

#include "node/workers/worker.h"
#include "query/catalog.h"
#include "sequences/created.h"
#include "sequences/divide.h"
#include "sequences/first_held.h"
#include "sequences/first_ids.h"
#include "sequences/led_table.h"
#include "sequences/marks.h"
#include "sequences/numbers.h"
#include "sequences/unusual.h"
#include "support/settings.h"

/* The number of values in a node's range of a pool, at the usual step. */
#define USUAL_RANGE (PG_INT32_MAX / P2P_NUMBERS_LEAST_STEP)

static List *created = NIL; /* RpCreated *, in TopTransactionContext */

bool
rp_created_add(Oid relation, bool was_unlogged)
{
	Relation rel = relation_open(relation, AccessShareLock);
	bool is_new = was_unlogged || rel->rd_createSubid != InvalidSubTransactionId;
	MemoryContext old;
	RpCreated *entry;

	relation_close(rel, AccessShareLock);
	if (!is_new || !(rp_in_worker ? rp_worker_is(RP_WORKER_APPLY) : rp_replicate_ddl))
		return false;
	old = MemoryContextSwitchTo(TopTransactionContext);
	entry = palloc0_object(RpCreated);
	entry->relation = relation;
	created = lappend(created, entry);
	MemoryContextSwitchTo(old);
	return true;
}

RpCreated *
rp_created_find(Oid relation)
{
	ListCell *cell;

	foreach(cell, created)
	{
		if (((RpCreated *) lfirst(cell))->relation == relation)
			return lfirst(cell);
	}
	return NULL;
}

const List *
rp_created_all(void)
{
	return created;
}

/* If a pool is moved to a later range, its last position says nothing about the first range. */
void
rp_created_move_note(Oid relation, bool by_setval)
{
	RpCreated *entry = rp_created_find(relation);
	P2pSequence sequence;
	int64 position;

	if (entry == NULL)
		return;
	entry->is_set |= by_setval;
	if (!rp_sequence_awaits_division(relation, &sequence) || sequence.increment <= 1)
		return;
	position = rp_sequence_position(relation, &sequence);
	if (position - sequence.start < USUAL_RANGE)
		entry->moved_from = Max(entry->moved_from, position);
}

/* Let all nodes continue at a position, this one included. */
static void
position_publish(Oid relation, int64 position)
{
	rp_mark_send(relation, RP_MARK_POSITION, position);
	rp_position_take(relation, position);
}

/* Tell the other nodes which values a new sequence has given out. Needs an open catalog. */
static void
created_publish(const RpCreated *entry)
{
	P2pSequence sequence;
	int64 position;

	if (!rp_sequence_read(entry->relation, &sequence))
		return;
	position = rp_sequence_position(entry->relation, &sequence);
	/* as in setval.c: the dump of a member has rows with greater values of the others */
	if (entry->is_set && sequence.increment > 0 &&
		rp_sequence_skip_rows(entry->relation, &position))
		position++;
	if (sequence.increment > 1 && entry->moved_from > Max(sequence.start, 0) &&
		entry->moved_from < position)
		position_publish(entry->relation, entry->moved_from);
	if (position != sequence.start)
		position_publish(entry->relation, position);
}

void
rp_created_commit(bool is_sent)
{
	bool read_only = XactReadOnly;
	List *sequences = NIL;
	const List *divided;
	RpCatalog catalog;
	ListCell *cell;
	uint32 number;
	uint32 step;

	if (created == NIL || !rp_numbers_own(&number, &step) || !rp_numbers_are_shared())
		return;
	foreach(cell, created)
	{
		if (!rp_led_is_whole(((RpCreated *) lfirst(cell))->relation))
			sequences = lappend_oid(sequences, ((RpCreated *) lfirst(cell))->relation);
	}
	sequences = sequences != NIL ? rp_sequences_find(sequences) : NIL;
	if (sequences == NIL)
		return;
	XactReadOnly = false; /* as it was for the command; a rollback restores it */
	rp_catalog_open(&catalog);
	foreach(cell, is_sent ? sequences : NIL)
	{
		created_publish(rp_created_find(lfirst_oid(cell)));
		rp_first_ids_claim(lfirst_oid(cell), number);
	}
	rp_catalog_close(&catalog);
	foreach(cell, sequences)
		rp_unusual_record(lfirst_oid(cell));
	if ((divided = rp_first_ids_omit(sequences)) != NIL)
		rp_sequences_divide(divided, number, step, false);
	rp_positions_skip(sequences);
	XactReadOnly = read_only;
	if (!rp_in_worker)
		rp_unusual_check(sequences);
}

bool
rp_created_receive(TupleTableSlot *row)
{
	RpSentMark mark = rp_mark_decode(row);
	Oid relation;

	if (mark.number != RP_MARK_FIRST_IDS)
		return false;
	if (OidIsValid(relation = rp_mark_relation(row)))
		rp_first_ids_receive(relation, &mark, rp_created_find(relation) != NULL);
	return true;
}

void
rp_created_reset(void)
{
	created = NIL;
}
