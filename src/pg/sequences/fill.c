/*
 * fill.c
 *	  Keeps values unique when each node fills an added column from a new sequence.
 *
 * The origin of ADD COLUMN ... serial numbers its rows from 1, and sends these values. Other nodes
 * run the command, too. A row that the origin did not have keeps the value that its writer
 * computes then (apply/write/column_values.c). That must be a value of the writer's own, and one
 * that the origin does not use later in the same transaction.
 *
 * So the origin announces its new sequences before the command. All of them count, because a
 * default can call any function. Apply looks up their furthest positions in the rest of the
 * transaction, which is in the change log. It continues there, and divides the sequences while the
 * command runs.
 */
#include "postgres.h"

#include "utils/lsyscache.h"
#include "utils/memutils.h"

#include "query/catalog.h"
#include "sequences/created.h"
#include "sequences/divide.h"
#include "sequences/fill.h"
#include "sequences/first_ids.h"
#include "sequences/marks.h"
#include "sequences/numbers.h"
#include "sequences/unusual.h"
#include "tables/replicated.h"
#include "versions/log_pass.h"

/* Both are lists of RpSentMark *, in TopTransactionContext. Only apply has any. */
static List *announced = NIL; /* for the next command */
static List *positions = NIL; /* of the whole transaction */

/* Other nodes use one value in each step, after those of the origin and its first ids. */
bool
rp_fill_fits(void)
{
	const ListCell *cell;
	uint32 number;
	uint32 step;

	if (rp_created_all() == NIL || !rp_numbers_own(&number, &step))
		return true;
	foreach(cell, rp_created_all())
	{
		const RpCreated *entry = lfirst(cell);
		P2pSequence sequence;
		P2pFirstIds first;
		int64 position;
		double last;

		if (!rp_sequence_awaits_division(entry->relation, &sequence) || sequence.increment > 1)
			continue;
		position = rp_sequence_position(entry->relation, &sequence);
		first = p2p_first_ids_choose(&sequence, position, number);
		last = (double) (first.exist ? first.last : position) +
			   ((double) position - (double) entry->before_fill) * step;
		if (last > (double) sequence.max || last < (double) sequence.min)
			return false;
	}
	return true;
}

void
rp_fill_announce(void)
{
	const ListCell *cell;
	uint32 number;
	uint32 step;

	if (rp_created_all() == NIL || !rp_numbers_own(&number, &step) || !rp_numbers_are_shared())
		return;
	foreach(cell, rp_created_all())
	{
		const RpCreated *entry = lfirst(cell);
		P2pSequence sequence;
		int64 position;

		if (!rp_sequence_awaits_division(entry->relation, &sequence))
			continue;
		position = rp_sequence_position(entry->relation, &sequence);
		rp_mark_send(entry->relation, RP_MARK_FILL, position);
	}
}

static void
mark_append(List **list, TupleTableSlot *row)
{
	MemoryContext old = MemoryContextSwitchTo(TopTransactionContext);
	RpSentMark *mark = palloc_object(RpSentMark);

	*mark = rp_mark_decode(row);
	*list = lappend(*list, mark);
	MemoryContextSwitchTo(old);
}

/* Callback of rp_log_pass_one(). */
static bool
position_collect(const RpPassItem *item, void *arg)
{
	const P2pRelation *table = item->tag == P2P_TAG_INSERT ? rp_pass_described(item->table) : NULL;
	TupleTableSlot *row;

	if (table == NULL || strcmp(table->schema, RP_SCHEMA) != 0 ||
		strcmp(table->name, RP_SENT_SEQUENCE_MARKS) != 0)
		return true;
	row = rp_pass_row(item, item->new_values);
	if (row != NULL && rp_mark_decode(row).number > RP_MARK_CLAIM)
		mark_append(&positions, row);
	return true;
}

bool
rp_fill_receive(const RpApplyTransaction *txn, TupleTableSlot *row)
{
	if (rp_mark_decode(row).number != RP_MARK_FILL)
		return false;
	rp_apply_require_alone(txn);
	if (positions == NIL && !rp_log_pass_one(txn->node, txn->slot_version.slot,
											 txn->slot_version.seq, position_collect, NULL))
		elog(ERROR, "the transaction that is being applied is not in its change log");
	mark_append(&announced, row);
	return true;
}

/* Return the sequence that was announced, or InvalidOid if this transaction has not created it. */
static Oid
announced_find(const RpSentMark *mark)
{
	Oid relation = rp_table_of(NameStr(mark->schema), NameStr(mark->name));

	return rp_created_find(relation) != NULL ? relation : InvalidOid;
}

/* Let an announced sequence generate values of this node, after all those of its origin. */
static void
announced_divide(const RpSentMark *mark)
{
	Oid relation = announced_find(mark);
	P2pSequence sequence;
	ListCell *cell;
	uint32 number;
	uint32 step;

	if (!rp_sequence_awaits_division(relation, &sequence) || !rp_numbers_own(&number, &step))
		return;
	foreach(cell, positions)
	{
		const RpSentMark *position = lfirst(cell);

		if (position->sender_oid != mark->sender_oid)
			continue;
		if (position->number == RP_MARK_FIRST_IDS)
			rp_first_ids_receive(relation, position, true);
		else
			rp_position_take(relation, position->value);
	}
	rp_unusual_record(relation);
	rp_sequences_divide(list_make1_oid(relation), number, step, false);
	rp_positions_skip(list_make1_oid(relation));
}

void
rp_fill_prepare(void)
{
	const ListCell *cell;

	foreach(cell, rp_created_all())
	{
		RpCreated *entry = lfirst(cell);
		P2pSequence sequence;

		if (rp_sequence_read(entry->relation, &sequence))
			entry->before_fill = rp_sequence_position(entry->relation, &sequence);
	}
	foreach(cell, announced)
		announced_divide(lfirst(cell));
}

void
rp_fill_end(void)
{
	ListCell *cell;

	foreach(cell, announced)
	{
		Oid relation = announced_find(lfirst(cell));

		if (OidIsValid(relation))
			rp_sequences_divide(list_make1_oid(relation), 0, 1, false);
	}
	announced = NIL;
}

void
rp_fill_reset(void)
{
	announced = NIL;
	positions = NIL;
}
