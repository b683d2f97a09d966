/*
 * alone.c
 *	  Lets the sequences of a former node continue after the values of the whole group.
 *
 * With the user's definition, a sequence also returns the values of the other nodes. The tables do
 * not tell which of these were given out. A member that leaves sends its exact positions. So the
 * last member continues without a gap, if all others have left. Any other node skips all marks.
 *
 * A whole sequence needs nothing, because each node has it at the leader's bound (bounds.c).
 *
 * Called by the gossip worker and by guard/uninstall.c.
 */
#include "postgres.h"

#include "miscadmin.h"

#include "query/catalog.h"
#include "sequences/alone.h"
#include "sequences/divide.h"
#include "sequences/first_table.h"
#include "sequences/marks.h"
#include "sequences/unusual.h"

typedef struct Position
{
	Oid relation;
	int64 value;
} Position;

List *
rp_alone_positions_find(void)
{
	bool is_last = rp_catalog_execute("SELECT FROM replp2p.members"
									  " HAVING bool_and(slot = 0 OR status = 'left')",
									  SPI_OK_SELECT, NULL, 0) > 0;
	List *positions = NIL;
	ListCell *cell;

	foreach(cell, rp_sequences_find(NIL))
	{
		Position *position = palloc_object(Position);

		CHECK_FOR_INTERRUPTS();
		position->relation = lfirst_oid(cell);
		rp_first_table_keep(position->relation);
		if (rp_sequence_is_of_node(position->relation) &&
			rp_marks_end(position->relation, is_last, &position->value))
			positions = lappend(positions, position);
	}
	return positions;
}

void
rp_alone_continue(const List *positions)
{
	const ListCell *cell;

	rp_sequences_restore();
	foreach(cell, rp_sequences_find(NIL))
		rp_unusual_forget(lfirst_oid(cell));
	foreach(cell, positions)
	{
		const Position *position = lfirst(cell);

		/* a sequence that was locked is still divided */
		if (!rp_sequence_is_of_node(position->relation))
			rp_sequence_raise(position->relation, position->value);
	}
}

void
rp_alone_after_leave(void)
{
	rp_alone_continue(rp_catalog_has_row("rejoining") ? NIL : rp_alone_positions_find());
}
