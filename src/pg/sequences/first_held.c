/*
 * first_held.c
 *	  The definition of a sequence on the node that holds its first ids (first_ids.c).
 *
 * That definition ends with the first ids. A dump must have the user's limit instead, or the
 * restored sequence would end early. So a query of pg_sequence gets each limit from
 * get_sequence_limit() (query/replaced_calls.c). nextval() reads the catalog without a query.
 */
#include "postgres.h"

#include "fmgr.h"

#include "query/catalog.h"
#include "sequences/divide.h"
#include "sequences/first_held.h"
#include "sequences/first_table.h"

PG_FUNCTION_INFO_V1(rp_get_sequence_limit);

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

/* SQL: get_sequence_limit(sequence oid, stored bigint): the user's limit for a stored one. */
Datum
rp_get_sequence_limit(PG_FUNCTION_ARGS)
{
	P2pFirstIds first = rp_first_table_read(PG_GETARG_OID(0));
	int64 stored = PG_GETARG_INT64(1);

	PG_RETURN_INT64(first.exist && stored == first.last ? first.end : stored);
}
