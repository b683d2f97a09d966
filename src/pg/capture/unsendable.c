/*
 * unsendable.c
 *	  Stops capture before a transaction that has a change which cannot be sent.
 *
 * The guards refuse such a change to its writer. But they do not see every row: a trigger can set
 * a value during COPY, and a server can run without the library. Other nodes must not get the rest
 * of that transaction, nor later ones that build on it. So capture fails there, after each start.
 * The node refuses writes until it has joined again. That publishes its other writes, or keeps them
 * in the conflict history (join/differences/resend.c).
 *
 * Capture can meet a change before the commit, and its transaction may still roll back. So the
 * change is only noted at first.
 */
#include "postgres.h"

#include "access/transam.h"
#include "replication/slot.h"
#include "utils/memutils.h"

#include "capture/unsendable.h"
#include "node/status/faults.h"

/* The first such change of a (sub)transaction. */
typedef struct Unsendable
{
	TransactionId top;
	TransactionId xid;
	char *what;
	char *why;
} Unsendable;

static List *noted = NIL; /* Unsendable *, in TopMemoryContext */

void
rp_unsendable_note(TransactionId top, TransactionId xid, const char *what, const char *why)
{
	const ListCell *cell;
	Unsendable *change;
	MemoryContext old;

	Assert(TransactionIdIsNormal(top) && TransactionIdIsNormal(xid));
	foreach(cell, noted)
	{
		if (((const Unsendable *) lfirst(cell))->xid == xid)
			return;
	}
	old = MemoryContextSwitchTo(TopMemoryContext);
	change = palloc_object(Unsendable);
	*change = (Unsendable) {top, xid, pstrdup(what), pstrdup(why)};
	noted = lappend(noted, change);
	MemoryContextSwitchTo(old);
}

void
rp_unsendable_check(RpNode *node, TransactionId top)
{
	ListCell *cell;

	foreach(cell, noted)
	{
		Unsendable *change = lfirst(cell);

		if (change->top == top && !TransactionIdDidAbort(change->xid))
		{
			rp_node_fault_set(node, RP_FAULT_NO_CAPTURE, true);
			ereport(ERROR, errcode(ERRCODE_PROGRAM_LIMIT_EXCEEDED),
					errmsg("cannot replicate %s", change->what),
					errdetail_internal("%s", change->why),
					errhint("This node refuses writes until you call replp2p.rejoin()."));
		}
		/* the slot keeps the xids of all transactions that can still commit */
		if (change->top != top &&
			!TransactionIdPrecedes(change->top, MyReplicationSlot->data.catalog_xmin))
			continue;
		noted = foreach_delete_current(noted, cell);
		pfree(change->what);
		pfree(change->why);
		pfree(change);
	}
}
