/*
 * writers.c
 *	  The other members that can write a table, and whether their rows can arrive now.
 */
#include "postgres.h"

#include "access/relation.h"
#include "lib/stringinfo.h"
#include "utils/rel.h"

#include "node/progress/contacts.h"
#include "node/progress/leadership.h"
#include "query/blocking.h"
#include "schema/closure/writers.h"
#include "support/monotonic.h"
#include "support/wait.h"
#include "tables/writable_label.h"

/* The pauses between two looks grow to this length. A member nearby confirms in less time. */
#define LONGEST_PAUSE_MS 20
/* Apply may be blocked by a later row of one member, while another member has yet to confirm. */
#define BLOCKING_US (USECS_PER_SEC / 2)

bool
rp_table_is_uncommitted(Oid table)
{
	Relation rel = relation_open(table, AccessShareLock);
	SubTransactionId created_in = rel->rd_createSubid;

	relation_close(rel, AccessShareLock);
	return created_in != InvalidSubTransactionId;
}

bool
rp_table_is_shared(RpNode *node, Oid table)
{
	return (!p2p_election_leads(rp_election(node).state) || rp_is_writable_anywhere(table)) &&
		   !rp_table_is_uncommitted(table);
}

List *
rp_absent_members(RpNode *node, const List *slots)
{
	List *absent = list_copy(slots);
	ListCell *cell;

	LWLockAcquire(&node->contacts->lock, LW_SHARED);
	foreach(cell, absent)
	{
		if (node->contacts->swim.members[lfirst_oid(cell)].state == P2P_SWIM_ALIVE &&
			node->contacts->members[lfirst_oid(cell)].heard_phase != P2P_PHASE_JOINING)
			absent = foreach_delete_current(absent, cell);
	}
	LWLockRelease(&node->contacts->lock);
	return absent;
}

bool
rp_member_is_silent(RpNode *node, int slot, int64 for_us)
{
	bool is_silent;

	LWLockAcquire(&node->contacts->lock, LW_SHARED);
	is_silent = node->contacts->swim.members[slot].state != P2P_SWIM_ALIVE &&
				rp_monotonic_us() - node->contacts->members[slot].heard_us >= for_us;
	LWLockRelease(&node->contacts->lock);
	return is_silent;
}

char *
rp_members_quoted(RpNode *node, const List *slots)
{
	StringInfo names = makeStringInfo();
	const ListCell *cell;

	foreach(cell, slots)
	{
		char name[NAMEDATALEN];

		LWLockAcquire(&node->lock, LW_SHARED);
		rp_member_label(node, (int) lfirst_oid(cell), name);
		LWLockRelease(&node->lock);
		appendStringInfo(names, "%s\"%s\"", names->len > 0 ? ", " : "", name);
	}
	return names->data;
}

/* The work of apply between transactions can meet our locks once, too. So look twice. */
bool
rp_writers_pause(RpNode *node, RpWritersWait *wait)
{
	if (wait->pause_ms == LONGEST_PAUSE_MS && rp_blocks_apply(node))
	{
		if (wait->blocks_since_us == 0)
			wait->blocks_since_us = rp_monotonic_us();
		else if (rp_monotonic_us() - wait->blocks_since_us >= BLOCKING_US)
			return false;
	}
	wait->pause_ms = Min(wait->pause_ms + 1, LONGEST_PAUSE_MS);
	rp_pause(wait->pause_ms, RP_WAIT_SCHEMA_LOCK);
	return true;
}

bool
rp_blocks_apply(RpNode *node)
{
	return rp_blocking_process(((volatile RpNode *) node)->workers[RP_WORKER_APPLY].pid);
}
