/*
 * fast_path.c
 *	  Lets a transaction that only reads skip the subjects in each hook.
 *
 * A client's transaction begins on the fast path. It leaves the path as soon as a hook meets
 * anything but a read of ordinary tables on an active node without a leader, and never returns. So
 * while it is on the path, the subjects keep nothing for it, and have nothing to do at its commit.
 *
 * Only that fact is remembered. Each hook reads the state of the node again, at the place where the
 * subjects would read it. So no process has to tell a session of a change, and a cached plan
 * contains no decision of this file.
 *
 * The functions of the extension are not built in, so a query that calls one has left the path. A
 * subject that keeps something for a mere read must call rp_fast_path_leave() itself.
 *
 * Called by hooks.c.
 */
#include "postgres.h"

#include "access/transam.h"
#include "access/xact.h"
#include "catalog/pg_proc.h"
#include "miscadmin.h"
#include "tcop/pquery.h"
#include "utils/lsyscache.h"

#include "node/shmem.h"
#include "node/subjects/fast_path.h"
#include "node/subjects/fences.h"
#include "rights/actor.h"
#include "server/xact_flags.h"

bool rp_on_fast_path = false; /* the subjects see the transaction that starts a session */

bool
rp_fast_path_reads(void)
{
	const volatile RpNode *node = rp_on_fast_path ? rp_node_current() : NULL;

	/* in this order, because a join may commit in between */
	rp_on_fast_path = node != NULL && node->status == RP_NODE_ACTIVE && rp_fences_are_passed();
	return rp_on_fast_path;
}

/* All built-in functions that a subject watches in a client are volatile, such as nextval(). */
bool
rp_fast_path_calls(Oid function)
{
	static bool is_harmless[FirstGenbkiObjectId];

	if (!rp_on_fast_path || function >= lengthof(is_harmless))
		return rp_on_fast_path = false;
	if (!is_harmless[function])
		is_harmless[function] = func_volatile(function) != PROVOLATILE_VOLATILE;
	rp_on_fast_path &= is_harmless[function];
	return rp_on_fast_path;
}

/* Emptying a temporary table builds its indexes again, which can call functions of users. */
bool
rp_fast_path_commits(void)
{
	rp_on_fast_path = rp_on_fast_path && !TransactionIdIsValid(GetTopTransactionIdIfAny()) &&
					  !rp_xact_used_temporary();
	return rp_on_fast_path;
}

/* A procedure, or a command with CONCURRENTLY, goes on in the next transaction. */
void
rp_fast_path_reset(void)
{
	rp_on_fast_path =
		MyBackendType == B_BACKEND && ActivePortal == NULL && !rp_session_is_of_peer();
}
