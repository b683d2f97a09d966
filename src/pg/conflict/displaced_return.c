/*
 * displaced_return.c
 *	  The transactions in which apply puts displaced rows back, between those of other nodes.
 *
 * A row comes back with exactly the version that it had. Its transaction commits under the
 * replication origin of the node that wrote this version, with the version's seq as origin_lsn and
 * its stamp as origin_timestamp. Capture copies them from the commit record into the version index.
 * The seq was applied long ago, so no vector changes. There is such an origin for this node's own
 * rows, too (members[RP_SELF].roident). A row that is older than everything comes back under
 * RP_COPY_ORIGIN, and gets no version.
 *
 * Rows that reference each other share a commit. As in a commit group, each version then has a
 * subtransaction, and a note tells capture which.
 *
 * For other transactions, apply puts the entry into the version index itself. It must not do so for
 * a returning row. After a crash, capture removes the entries that the captured vector does not
 * cover, because their commits may be lost and their xids used again. An entry with an old seq is
 * always covered. It would stay, and give its version to the next transaction with this xid.
 *
 * Called by displaced_follow.c.
 */
#include "postgres.h"

#include "access/xact.h"
#include "executor/executor.h"
#include "replication/origin.h"
#include "utils/rel.h"
#include "utils/snapmgr.h"

#include "conflict/displaced_notes.h"
#include "conflict/displaced_return.h"
#include "conflict/orphans.h"
#include "conflict/stand_ins.h"
#include "conflict/unique.h"
#include "conflict/writing.h"
#include "membership/origins.h"
#include "node/workers/worker.h"
#include "rights/owner.h"
#include "rows/row.h"
#include "rows/triggers.h"
#include "support/crashpoint.h"
#include "versions/key_index.h"
#include "versions/own_log.h"
#include "versions/row_version.h"
#include "versions/xid_versions.h"

void
rp_returning_begin(RpApplyTransaction *txn)
{
	*txn =
		(RpApplyTransaction) {.node = rp_this_node(), .mode = RP_APPLY_RETURNING, .complete = true};
	rp_writing_begin();
	replorigin_session_origin = RP_COPY_ORIGIN;
	replorigin_session_origin_lsn = InvalidXLogRecPtr;
	replorigin_session_origin_timestamp = 0;
	txn->change_context = AllocSetContextCreate(TopTransactionContext, "replp2p displaced row",
												ALLOCSET_DEFAULT_SIZES);
	MemoryContextSwitchTo(TopTransactionContext);
}

void
rp_returning_commit(RpApplyTransaction *txn)
{
	rp_unique_resolve(txn);
	rp_triggers_end();
	rp_orphans_displace(txn);
	PopActiveSnapshot();
	rp_apply_origin_commit();
}

/* Open the table of a row, become its owner, and read the row into open->store. */
static RpOpenRelation *
row_open(const RpTableRow *displaced, RpOwner *before)
{
	RpOpenRelation *open = rp_displaced_open(displaced->relid);

	if (open == NULL)
		ereport(ERROR, errcode(ERRCODE_UNDEFINED_TABLE),
				errmsg("table with displaced rows was dropped concurrently"));
	rp_keyindex_rewrites_load();
	rp_owner_begin(open->map->role, before);
	rp_displaced_read(open, &displaced->row, open->store);
	return open;
}

/* Return whether a local client has written the key since. If so, that is known from now on. */
static bool
row_is_superseded(RpApplyTransaction *txn, RpOpenRelation *open, RpHere *here)
{
	RpSlotVersion version;

	*here = rp_row_find(open, open->store, open->local) ? RP_HERE_LOCKED : RP_HERE_NOTHING;
	if (*here == RP_HERE_NOTHING || rp_stand_in_original(txn, open, open->local, &version, NULL))
		return false;
	(void) rp_row_version(txn, open, open->local);
	rp_own_log_follow_captured();
	ExecClearTuple(open->local);
	return true;
}

/*
 * The row is back in the table. Remove it if a client has deleted its key or truncated the table,
 * and apply did not know that yet.
 *
 * The notes (displaced_notes.c) answer this: they contain the local writes that were not known when
 * the row was displaced. Tombstones would not do. The row may have beaten a tombstone because of a
 * change of the table's handler, and once that change is settled, there is no record of this.
 */
static void
row_confirm(RpApplyTransaction *txn, RpOpenRelation *open, const RpDisplacedRow *row)
{
	rp_apply_deletes_catch_up(txn, open->map->relid);
	if (!rp_displaced_is_superseded(open->map->relid, row))
		return;
	CommandCounterIncrement();
	rp_row_delete(open, open->store);
}

/* Store the row that row_open() has read. Return false if it stays out of its table. */
static bool
row_store(RpApplyTransaction *txn, RpOpenRelation *open, const RpDisplacedRow *row)
{
	RpStored stored;
	RpHere here;

	if (row_is_superseded(txn, open, &here))
	{
		if (!rp_displaced_is_followed(open->map->relid, row->hash))
			rp_displaced_forget(open->map->relid, row->hash);
		return false;
	}
	rp_displaced_forget(open->map->relid, row->hash);
	txn->complete = true;
	stored = rp_unique_store(txn, open, here, &row->version);
	if (stored == RP_STORE_AGAIN)
		ereport(ERROR, errcode(ERRCODE_LOCK_NOT_AVAILABLE),
				errmsg("could not lock row in table \"%s\"", RelationGetRelationName(open->rel)),
				errdetail("A local transaction holds a conflicting lock."));
	if (stored != RP_STORED) /* a greater row has taken its value meanwhile */
		return false;
	/*
	 * Pin the row now. Its version may have been stable for long, and could be dropped before the
	 * walk reaches the rows that this one displaces.
	 */
	rp_displaced_pin(open, open->store, &row->version);
	row_confirm(txn, open, row);
	return true;
}

/* Return the origin under which a version is written, or InvalidRepOriginId if it is forgotten. */
static RepOriginId
origin_of(const RpSlotVersion *version)
{
	return version->seq != 0 ? rp_this_node()->members[version->slot].roident : InvalidRepOriginId;
}

static bool
is_stable(const RpSlotVersion *version)
{
	return version->seq <= rp_origin_progress(rp_this_node(), version->slot).stable_seq;
}

/* Go on in the subtransaction for a version. The last one takes all further rows, without any. */
static void
subtransaction_enter(RpApplyTransaction *txn, RpCommitGroupNote *note, const RpSlotVersion *version)
{
	RpGroupedTransaction next = {.origin = origin_of(version), .version = *version};

	if (next.origin == InvalidRepOriginId || note->n >= RP_COMMIT_GROUP_MAX - 1)
	{
		if (next.origin != InvalidRepOriginId && !is_stable(version))
			ereport(ERROR, errcode(ERRCODE_LOCK_NOT_AVAILABLE),
					errmsg("too many recent transactions have written a cycle of displaced rows"),
					errhint("This is retried automatically."));
		next = (RpGroupedTransaction) {0};
	}
	if (note->n > 0 &&
		rp_slot_version_compare(&note->transactions[note->n - 1].version, &next.version) == 0)
		return;
	if (note->n > 0)
	{
		rp_unique_resolve(txn);
		rp_triggers_end();
		ReleaseCurrentSubTransaction();
	}
	BeginInternalSubTransaction(NULL);
	MemoryContextSwitchTo(TopTransactionContext);
	next.xid = GetCurrentTransactionId();
	note->transactions[note->n++] = next;
}

/* Begin the transaction, in the name of the first row's version. */
static void
return_begin(RpApplyTransaction *txn, const List *rows)
{
	RpNode *node = rp_this_node();
	const RpSlotVersion *first = &((RpTableRow *) linitial(rows))->row.version;
	const ListCell *cell;

	foreach(cell, rows)
	{
		int slot = ((RpTableRow *) lfirst(cell))->row.version.slot;

		/* the versions of a member with which this node is done may be forgotten at any time */
		if (!node->members[slot].is_done)
			rp_origin_require(node, slot);
	}
	rp_returning_begin(txn);
	if (origin_of(first) != InvalidRepOriginId)
		rp_apply_origin_set(node, first->slot, first->seq, first->stamp);
}

bool
rp_displaced_return(const List *rows)
{
	MemoryContext caller = CurrentMemoryContext;
	RpCommitGroupNote note = {0};
	RpApplyTransaction txn;
	bool has_stored = false;
	const ListCell *cell;

	return_begin(&txn, rows);
	if (list_length(rows) > 1 && replorigin_session_origin != RP_COPY_ORIGIN)
		txn.commit_group = &note;
	foreach(cell, rows)
	{
		const RpTableRow *displaced = lfirst(cell);
		RpOpenRelation *open;
		RpOwner before;

		if (txn.commit_group != NULL)
			subtransaction_enter(&txn, &note, &displaced->row.version);
		txn.slot_version = displaced->row.version;
		txn.version = rp_version_of(txn.node, &txn.slot_version);
		open = row_open(displaced, &before);
		has_stored |= row_store(&txn, open, &displaced->row);
		rp_relation_close(open);
		rp_owner_end(&before);
		CommandCounterIncrement();
	}
	if (txn.commit_group != NULL)
	{
		ReleaseCurrentSubTransaction();
		MemoryContextSwitchTo(TopTransactionContext);
		rp_commit_group_note_write(&note);
	}
	RP_CRASH_POINT("displaced_before_return");
	rp_returning_commit(&txn);
	RP_CRASH_POINT("displaced_after_return");
	MemoryContextSwitchTo(caller);
	return has_stored;
}

bool
rp_claim_enforce(const RpTableRow *claim)
{
	MemoryContext caller = CurrentMemoryContext;
	RpApplyTransaction txn;
	RpOpenRelation *open;
	RpOwner before;
	bool has_displaced;

	rp_returning_begin(&txn);
	txn.slot_version = claim->row.version;
	txn.version = rp_version_of(txn.node, &txn.slot_version);
	open = row_open(claim, &before);
	has_displaced = rp_unique_clear_way(&txn, open, &claim->row.version);
	rp_relation_close(open);
	rp_owner_end(&before);
	rp_returning_commit(&txn);
	MemoryContextSwitchTo(caller);
	return has_displaced;
}
