/*
 * replica_identity.c
 *	  Lets the server write the whole old row of an update or delete to the WAL.
 *
 * The server does that for a table with REPLICA IDENTITY FULL. The extension does not set that,
 * because the schema belongs to the user. Instead, the entry of the table in this session's
 * relation cache says FULL while rows are changed. The server reads only that entry.
 *
 * The server rebuilds the entry if another session changes something about the table, for example
 * by ANALYZE. That can happen even inside heap_update(). It then calls our relcache callback, which
 * marks the entry again. But the abort of a subtransaction can leave the entry invalid. The server
 * then rebuilds it later, without a callback. Such a mark is lost.
 *
 * Called by guard/keyless.c and placement/access.c.
 */
#include "postgres.h"

#include "storage/ipc.h"
#include "utils/inval.h"
#include "utils/rel.h"

#include "server/replica_identity.h"

static RpIdentityMark *marks = NULL; /* the last one first */

/* Relation cache callback. Nobody can alter the replica identity of a table that is in use. */
static void
marks_renew(Datum arg, Oid relid)
{
	/* a FATAL error frees the marks without removing them */
	if (proc_exit_inprogress)
		return;
	for (RpIdentityMark *mark = marks; mark != NULL; mark = mark->next)
	{
		mark->is_lost |= !IsTransactionState() && !mark->rel->rd_isvalid;
		mark->rebuilt |= mark->rel->rd_rel->relreplident != REPLICA_IDENTITY_FULL;
		mark->rel->rd_rel->relreplident = REPLICA_IDENTITY_FULL;
	}
}

void
rp_identity_marks_install(void)
{
	CacheRegisterRelcacheCallback(marks_renew, (Datum) 0);
}

/* An ERROR during a rebuild leaves the entry invalid, and no callback follows. */
void
rp_identity_marks_subxact_event(SubXactEvent event)
{
	if (event == SUBXACT_EVENT_ABORT_SUB)
		marks_renew((Datum) 0, InvalidOid);
}

void
rp_identity_mark(RpIdentityMark *mark, Relation rel)
{
	*mark = (RpIdentityMark) {rel, rel->rd_rel->relreplident, .next = marks};
	marks = mark;
	rel->rd_rel->relreplident = REPLICA_IDENTITY_FULL;
}

const RpIdentityMark *
rp_identity_marks(void)
{
	return marks;
}

void
rp_identity_marks_remove(const RpIdentityMark *last)
{
	for (; marks != last; marks = marks->next)
	{
		marks->rel->rd_rel->relreplident = marks->identity;
		/* the server chooses the index of the replica identity when it lists the indexes */
		if (marks->rebuilt)
			marks->rel->rd_indexvalid = false;
	}
	marks_renew((Datum) 0, InvalidOid);
}
