/*
 * first_held.c
 *	  The definition of a sequence on the node that holds its first ids (first_ids.c).
 */
#include "postgres.h"

#include "query/catalog.h"
#include "sequences/divide.h"
#include "sequences/first_held.h"
#include "sequences/first_table.h"

bool
rp_first_ids_are_held(Oid relation)
{
	P2pSequence sequence;

	return rp_sequence_read(relation, &sequence) && p2p_first_ids_are_held(&sequence);
}

List *
rp_first_ids_omit(const List *sequences)
{
	List *others = NIL;
	const ListCell *cell;

	foreach(cell, sequences)
	{
		if (!rp_first_ids_are_held(lfirst_oid(cell)))
			others = lappend_oid(others, lfirst_oid(cell));
	}
	return others;
}

void
rp_first_ids_hold(Oid relation)
{
	P2pSequence user;
	P2pSequence held;
	RpCatalog catalog;
	int64 position;

	if (!rp_sequence_read(relation, &user) || p2p_sequence_is_divided(&user) ||
		!p2p_sequence_can_be_divided(&user))
		return;
	user.first = rp_first_table_read(relation);
	position = rp_sequence_position(relation, &user);
	if (!user.first.exist || !p2p_sequence_is_after(&user, user.first.last, user.start) ||
		p2p_sequence_is_after(&user, position, user.first.last))
		return;
	held = p2p_first_ids_define(&user);
	rp_catalog_open(&catalog);
	rp_sequence_continue(relation, &held, position);
	rp_catalog_close(&catalog);
	Assert(rp_first_ids_are_held(relation));
}

bool
rp_first_ids_run_out(Oid relation)
{
	P2pSequence held;

	return rp_sequence_read(relation, &held) && p2p_first_ids_are_held(&held) &&
		   p2p_sequence_is_after(&held, rp_sequence_position(relation, &held),
								 p2p_sequence_middle(&held, held.first.last) + held.increment);
}

void
rp_first_ids_undump(Oid relation)
{
	P2pSequence sequence;

	if (rp_sequence_read(relation, &sequence) && p2p_first_ids_are_dumped(&sequence))
		rp_sequence_divide(relation, 0, 1);
}
