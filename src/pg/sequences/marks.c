/*
 * marks.c
 *	  Tells the other members how far the sequences of this node have come.
 *
 * A joining node can get the sequence numbers of a former member (sequences/numbers.c). It must
 * continue after that member's values. The tables do not tell which these are: rows are deleted,
 * and an application can store a value anywhere, in any form.
 *
 * So each member publishes a mark for a sequence: a value that is a margin ahead of its last value.
 * When it has used half of the margin, it publishes the next mark. The first mark is a margin after
 * the start of the sequence, and needs no message. That of a pool is sent all the same, because no
 * other node knows that the range is in use. So is that of a node which starts after the first ids.
 *
 * nextval() does not wait for a mark. So a mark is too low if a member uses more than half of the
 * margin, and is lost before the next mark has reached another member.
 *
 * A mark travels as an insert into replp2p.sent_sequence_marks, which keeps no rows. Each node
 * stores it in replp2p.sequence_marks under its own OID of the sequence, so that it survives a new
 * name.
 *
 * A position is the first value that an undivided sequence has not given out (created.c). It
 * travels like a mark, but its receiver continues there at once. A joining node then has it from
 * the state of its sponsor. That is not so for a pool, whose position can be in the range of any
 * future member. So the positions of pools are stored, with numbers that no member has.
 *
 * A member that leaves also sends its last positions. The others only store the furthest one of
 * each sequence, for alone.c.
 *
 * Called by the health worker when capture has seen a sequence advance, by apply, and by joins.
 */
#include "postgres.h"

#include "access/htup_details.h"
#include "access/table.h"
#include "access/xact.h"
#include "catalog/indexing.h"
#include "catalog/pg_class.h"
#include "miscadmin.h"
#include "storage/lmgr.h"
#include "utils/builtins.h"
#include "utils/lsyscache.h"
#include "utils/rel.h"

#include "p2p_numbers.h"

#include "query/catalog.h"
#include "query/published.h"
#include "sequences/divide.h"
#include "sequences/first_held.h"
#include "sequences/marks.h"
#include "tables/replicated.h"

/* The margin is this part of the values that are left, and at most MAX_MARGIN. */
#define MARGIN_PARTS 256
#define MAX_MARGIN (1 << 18)

/* The smallest range of a pool has this many values. One position is stored for each such range. */
#define LEAST_RANGE ((int64) PG_INT32_MAX / P2P_NUMBERS + 1)

/* In place of a sequence number: the last position of a member that has left. ONLY APPEND. */
#define LAST_POSITION (2 * P2P_NUMBERS)

/* Columns of replp2p.sent_sequence_marks. */
enum
{
	COLUMN_SCHEMA = 1,
	COLUMN_NAME,
	COLUMN_NUMBER,
	COLUMN_VALUE,
	COLUMN_OWNER,
	COLUMN_OID,
	COLUMN_CLAIM,
	COLUMN_START,
	COLUMN_IS_CALLED
};

/* Return the margin after a value of a sequence, with the sign of its increment. */
static int64
margin_after(const P2pSequence *sequence, int64 value)
{
	if (sequence->increment > 0)
		return (int64) Min(((uint64) sequence->max - (uint64) value) / MARGIN_PARTS, MAX_MARGIN);
	return -(int64) Min(((uint64) value - (uint64) sequence->min) / MARGIN_PARTS, MAX_MARGIN);
}

/*
 * Return the furthest mark of a sequence number, or of all if number is -1. Marks beyond the limits
 * of the sequence belong to the ranges of other nodes. Needs an open catalog.
 */
static int64
mark_read(Oid relation, const P2pSequence *sequence, int32 number)
{
	static RpStatement select = {"SELECT value FROM replp2p.sequence_marks WHERE relation = $1"
								 " AND number >= 0 AND $2 IN (number, -1)"
								 " AND value BETWEEN $3 AND $4",
								 SPI_OK_SELECT};
	RpArg args[] = {rp_arg_oid(relation), rp_arg_int4(number), rp_arg_int8(sequence->min),
					rp_arg_int8(sequence->max)};
	uint64 n = rp_statement_run(&select, args, lengthof(args));
	int64 mark = sequence->start + margin_after(sequence, sequence->start);

	if (n == 0 && number >= 0 &&
		(p2p_sequence_is_range(sequence) ||
		 (sequence->first.exist && !p2p_first_ids_are_held(sequence))))
		mark = sequence->start;
	for (uint64 i = 0; i < n; i++)
	{
		if (p2p_sequence_is_after(sequence, DatumGetInt64(rp_column(i, 1)), mark))
			mark = DatumGetInt64(rp_column(i, 1));
	}
	SPI_freetuptable(SPI_tuptable);
	return mark;
}

/* A position never replaces a later one. */
static void
mark_store(Oid relation, int32 number, int64 value)
{
	RpArg args[] = {rp_arg_oid(relation), rp_arg_int4(number), rp_arg_int8(value)};

	(void) rp_catalog_execute(
		"INSERT INTO replp2p.sequence_marks AS m VALUES ($1, $2, $3)"
		" ON CONFLICT (relation, number) DO UPDATE SET value = $3"
		" WHERE $2 < " CppAsString2(
			P2P_NUMBERS) " OR (m.value < $3) ="
						 " (SELECT seqincrement > 0 FROM pg_sequence WHERE seqrelid = $1)",
		SPI_OK_INSERT, args, lengthof(args));
}

/* This uses no SQL, for the same reason as led_table.c. */
static void
values_send(Datum *values)
{
	bool nulls[COLUMN_IS_CALLED] = {0};
	Relation table = table_open(rp_catalog_table(RP_SENT_SEQUENCE_MARKS), RowExclusiveLock);
	HeapTuple row = heap_form_tuple(RelationGetDescr(table), values, nulls);

	CatalogTupleInsert(table, row);
	CommandCounterIncrement();
	CatalogTupleDelete(table, &row->t_self);
	table_close(table, NoLock);
}

static void
row_send(const RpLed *led, int32 number, int64 start)
{
	Oid relation = led->relation;
	Datum values[] = {rp_arg_name(get_namespace_name(get_rel_namespace(relation))).value,
					  rp_arg_name(get_rel_name(relation)).value,
					  Int32GetDatum(number),
					  Int64GetDatum(led->bound),
					  rp_arg_name(GetUserNameFromId(rp_table_owner(relation), false)).value,
					  Int64GetDatum(relation),
					  Int64GetDatum(led->claim),
					  Int64GetDatum(start),
					  BoolGetDatum(led->is_called)};

	values_send(values);
}

void
rp_mark_send_empty(void)
{
	Datum name = rp_arg_name("").value;
	Datum zero = Int64GetDatum(0);
	Datum number = Int32GetDatum(0);
	Datum values[] = {name, name, number, zero, name, zero, zero, zero, BoolGetDatum(false)};

	values_send(values);
}

void
rp_mark_send_led(const RpLed *led, int32 number)
{
	P2pSequence sequence;

	if (rp_sequence_read(led->relation, &sequence))
		row_send(led, number, sequence.start);
}

void
rp_mark_send(Oid relation, int32 number, int64 value)
{
	row_send(&(RpLed) {.relation = relation, .bound = value}, number, 0);
}

/* Publish the mark of a locked sequence if that is due. Needs an open catalog. */
static void
mark_renew(Oid relation, int32 number)
{
	P2pSequence sequence;
	int64 last;
	int64 margin;
	bool called;

	if (!rp_sequence_read(relation, &sequence) || !rp_sequence_is_divided(relation))
		return;
	rp_sequence_state(relation, &last, &called);
	if (!called && last == sequence.start)
		return;
	margin = margin_after(&sequence, last);
	if (p2p_sequence_is_after(&sequence, last + margin / 2, mark_read(relation, &sequence, number)))
	{
		mark_store(relation, number, last + margin);
		rp_mark_send(relation, number, last + margin);
	}
}

bool
rp_marks_publish(uint32 number, List **ending)
{
	List *sequences = rp_sequences_find(NIL);
	MemoryContext caller = CurrentMemoryContext;
	RpCatalog catalog;
	ListCell *cell;
	bool complete = true;

	rp_catalog_open(&catalog);
	foreach(cell, sequences)
	{
		CHECK_FOR_INTERRUPTS();
		if (!ConditionalLockRelationOid(lfirst_oid(cell), RP_SEQUENCE_READ_LOCK))
		{
			complete = false;
			continue;
		}
		mark_renew(lfirst_oid(cell), (int32) number);
		if (ending != NULL && rp_first_ids_run_out(lfirst_oid(cell)))
		{
			MemoryContext old = MemoryContextSwitchTo(caller);

			*ending = lappend_oid(*ending, lfirst_oid(cell));
			MemoryContextSwitchTo(old);
		}
		UnlockRelationOid(lfirst_oid(cell), RP_SEQUENCE_READ_LOCK);
	}
	rp_catalog_close(&catalog);
	return complete;
}

void
rp_last_positions_publish(void)
{
	P2pSequence sequence;
	ListCell *cell;

	foreach(cell, rp_sequences_find(NIL))
	{
		Oid relation = lfirst_oid(cell);

		CHECK_FOR_INTERRUPTS();
		if (!ConditionalLockRelationOid(relation, RP_SEQUENCE_READ_LOCK))
			continue;
		if (rp_sequence_read(relation, &sequence) && rp_sequence_is_divided(relation) &&
			rp_sequence_position(relation, &sequence) != sequence.start)
			rp_mark_send(relation, LAST_POSITION, rp_sequence_position(relation, &sequence));
		UnlockRelationOid(relation, RP_SEQUENCE_READ_LOCK);
	}
}

bool
rp_marks_end(Oid relation, bool all_have_left, int64 *value)
{
	RpArg args[] = {rp_arg_oid(relation), rp_arg_int4(LAST_POSITION)};
	P2pSequence sequence;
	RpCatalog catalog;
	bool found = true;

	if (!rp_sequence_read(relation, &sequence))
		return false;
	sequence = p2p_sequence_divide(&sequence, 0, 1);
	rp_catalog_open(&catalog);
	if (!all_have_left)
		*value = mark_read(relation, &sequence, -1);
	else if (rp_catalog_run("SELECT value FROM replp2p.sequence_marks"
							" WHERE relation = $1 AND number = $2",
							SPI_OK_SELECT, args, lengthof(args)) > 0)
		*value = DatumGetInt64(rp_column(0, 1));
	else
		found = false;
	rp_catalog_close(&catalog);
	return found;
}

RpSentMark
rp_mark_decode(TupleTableSlot *row)
{
	return (RpSentMark) {
		.schema = *DatumGetName(rp_published_column(row, COLUMN_SCHEMA)),
		.name = *DatumGetName(rp_published_column(row, COLUMN_NAME)),
		.sender_oid = (Oid) DatumGetInt64(rp_published_column(row, COLUMN_OID)),
		.number = DatumGetInt32(rp_published_column(row, COLUMN_NUMBER)),
		.value = DatumGetInt64(rp_published_column(row, COLUMN_VALUE)),
		.claim = DatumGetInt64(rp_published_column(row, COLUMN_CLAIM)),
		.start = DatumGetInt64(rp_published_column(row, COLUMN_START)),
		.is_called = DatumGetBool(rp_published_column(row, COLUMN_IS_CALLED)),
	};
}

Oid
rp_mark_relation(TupleTableSlot *row)
{
	RpSentMark mark = rp_mark_decode(row);
	Oid relation = rp_table_of(NameStr(mark.schema), NameStr(mark.name));

	if (get_rel_relkind(relation) != RELKIND_SEQUENCE ||
		!rp_owner_fits(relation, NameStr(*DatumGetName(rp_published_column(row, COLUMN_OWNER)))))
		return InvalidOid;
	return relation;
}

void
rp_mark_receive(TupleTableSlot *row)
{
	RpSentMark mark = rp_mark_decode(row);
	Oid relation = rp_mark_relation(row);

	if (!OidIsValid(relation))
		return;
	if (mark.number == RP_MARK_POSITION)
		rp_position_take(relation, mark.value);
	else if ((mark.number >= 0 && mark.number < P2P_NUMBERS) || mark.number == LAST_POSITION)
		mark_store(relation, mark.number, mark.value);
}

void
rp_position_store(Oid relation, int64 value)
{
	P2pSequence sequence;

	if (rp_sequence_read(relation, &sequence) && sequence.increment > 1 &&
		(p2p_sequence_is_range(&sequence) || rp_sequence_awaits_division(relation, &sequence)) &&
		value != p2p_sequence_divide(&sequence, 0, 1).start)
		mark_store(relation, P2P_NUMBERS + (int32) ((uint64) value / LEAST_RANGE % P2P_NUMBERS),
				   value);
}

void
rp_position_take(Oid relation, int64 value)
{
	LockRelationOid(relation, RowExclusiveLock);
	rp_position_store(relation, value);
	rp_sequence_raise(relation, value);
}

/* Move a pool to the last position in its range. Needs an open catalog. */
static void
position_skip(Oid relation, const P2pSequence *range)
{
	RpArg args[] = {rp_arg_oid(relation), rp_arg_int4(P2P_NUMBERS),
					rp_arg_int8(rp_sequence_position(relation, range)), rp_arg_int8(range->max)};

	if (rp_catalog_run("SELECT value FROM replp2p.sequence_marks WHERE relation = $1"
					   " AND number >= $2 AND value BETWEEN $3 AND $4 ORDER BY value DESC",
					   SPI_OK_SELECT, args, lengthof(args)) > 0)
		rp_sequence_raise(relation, DatumGetInt64(rp_column(0, 1)));
}

void
rp_positions_skip(const List *sequences)
{
	P2pSequence sequence;
	RpCatalog catalog;
	const ListCell *cell;

	rp_catalog_open(&catalog);
	foreach(cell, sequences)
	{
		CHECK_FOR_INTERRUPTS();
		if (rp_sequence_read(lfirst_oid(cell), &sequence) && p2p_sequence_is_range(&sequence))
			position_skip(lfirst_oid(cell), &sequence);
	}
	rp_catalog_close(&catalog);
}

/* Move one sequence beyond all its marks. Needs an open catalog. */
static void
mark_skip(Oid relation)
{
	P2pSequence sequence;
	int64 mark;
	int64 next;
	int64 last;
	bool called;

	if (!rp_sequence_read(relation, &sequence) || !rp_sequence_is_divided(relation))
		return;
	mark = mark_read(relation, &sequence, -1);
	rp_sequence_state(relation, &last, &called);
	if (p2p_sequence_is_after(&sequence, last, mark))
		return;
	/* if this node has no value from the mark on, the sequence ends */
	if (!p2p_sequence_next(&sequence, mark, &next))
		next = sequence.increment > 0 ? sequence.max : sequence.min;
	(void) DirectFunctionCall2(setval_oid, ObjectIdGetDatum(relation), Int64GetDatum(next));
}

void
rp_marks_skip(const List *sequences)
{
	RpCatalog catalog;
	const ListCell *cell;

	rp_catalog_open(&catalog);
	foreach(cell, sequences)
	{
		CHECK_FOR_INTERRUPTS();
		mark_skip(lfirst_oid(cell));
	}
	rp_catalog_close(&catalog);
}

void
rp_marks_pass(Oid relation, bool with_marks)
{
	P2pSequence sequence;
	RpCatalog catalog;

	if (!rp_sequence_read(relation, &sequence))
		return;
	rp_catalog_open(&catalog);
	if (with_marks)
		rp_sequence_raise(relation, mark_read(relation, &sequence, -1));
	else if (sequence.increment > 1)
		position_skip(relation, &sequence);
	rp_catalog_close(&catalog);
}
