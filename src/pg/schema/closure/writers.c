/*
 * writers.c
 *	  The other members that can write a table, and whether their rows can arrive now.
 */
#include "postgres.h"

#include "access/relation.h"
#include "lib/stringinfo.h"
#include "miscadmin.h"
#include "storage/proc.h"
#include "storage/procarray.h"
#include "utils/rel.h"

#include "node/progress/contacts.h"
#include "node/progress/leadership.h"
#include "query/blocking.h"
#include "schema/closure/own_closure.h"
#include "schema/closure/writers.h"
#include "support/monotonic.h"
#include "support/own_lock.h"
#include "support/wait.h"
#include "tables/writable_label.h"

/* The longest pause between two looks. A confirmation ends it. */
#define LOOK_MS 20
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
	const RpContact *contact = &node->contacts->members[slot];
	int64 since_us;
	bool is_silent;

	LWLockAcquire(&node->contacts->lock, LW_SHARED);
	since_us = Max(Max(contact->heard_us, contact->contact_us), node->closure->began_us);
	is_silent = node->contacts->swim.members[slot].state != P2P_SWIM_ALIVE &&
				rp_monotonic_us() - since_us >= for_us;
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
	uint64 owner = rp_own_closure_owner();
	int64 now_us = rp_monotonic_us();

	if (wait->looked_us == 0)
	{
		rp_own_lock(RP_LOCK_CONFIRMATIONS, RP_SHARED);
		wait->looked_us = now_us;
	}
	if (pg_atomic_compare_exchange_u64(&node->closure->victim, &owner, 0) && owner != 0)
		ereport(ERROR, errcode(ERRCODE_T_R_DEADLOCK_DETECTED), errmsg("deadlock detected"),
				errdetail("This transaction and one of another node wait for each other's tables."),
				errhint("Run the transaction again."));
	if (now_us - wait->looked_us >= LOOK_MS * INT64CONST(1000))
	{
		wait->looked_us = now_us;
		if (wait->blocks_since_us == 0)
			wait->blocks_since_us = rp_blocks_apply(node) ? now_us : 0;
		else if (now_us - wait->blocks_since_us >= BLOCKING_US && rp_blocks_apply(node))
			return false;
	}
	(void) rp_sleep_on(&node->closure->changed_cv, RP_NO_DEADLINE, LOOK_MS, RP_WAIT_SCHEMA_LOCK);
	return true;
}

void
rp_writers_wait_end(RpWritersWait *wait)
{
	ConditionVariableCancelSleep();
	if (wait->looked_us != 0)
		rp_own_unlock(RP_LOCK_CONFIRMATIONS, RP_SHARED);
}

List *
rp_apply_blockers(RpNode *node)
{
	pid_t apply = rp_apply_pid(node);
	const volatile PGPROC *proc = BackendPidGetProc(apply);
	pid_t pids[RP_BLOCKING_MAX];
	List *blockers = NIL;

	/* the server would also name the processes for which the gate waits */
	for (int n = proc != NULL && proc->waitLock != NULL ? rp_blocking_pids(apply, pids) : 0; n > 0;
		 n--)
		blockers = lappend_int(blockers, pids[n - 1]);
	return rp_blocking_chain(blockers, apply);
}

bool
rp_blocks_apply(RpNode *node)
{
	return list_member_int(rp_apply_blockers(node), MyProcPid);
}
