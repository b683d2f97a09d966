/*
 * check_locks.c
 *	  Checks whether an advisory lock has holders on two nodes.
 */
#include "postgres.h"

#include "health/checks.h"
#include "locks/clashes.h"
#include "locks/holders.h"

void
rp_check_locks(RpHealthRun *run)
{
	const ListCell *cell;

	foreach(cell, rp_clashes_list(run->node))
	{
		const RpClash *clash = lfirst(cell);

		rp_found(run, P2P_FOUND_LOCK_HELD_TWICE,
				 (RpFacts) {.a = rp_member_name(run->node, clash->slot),
							.b = rp_advisory_key_text(&clash->wish.key),
							.number1 = clash->pid,
							.number2 = clash->other_pid});
	}
}
