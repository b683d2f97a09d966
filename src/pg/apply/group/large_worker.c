/*
 * large_worker.c
 *	  The parallel worker that writes a large transaction (large.c).
 *
 * The transaction does not fit into a change set. So this worker reads the change log itself, and
 * can begin before all parts have arrived (early.c). It lists its tables and keys in a temporary
 * file, 24 bytes for each change. The apply worker certifies the transaction by that list.
 *
 * A large update beside other writers nearly always meets a few conflicts. So this worker also
 * waits for the row locks of clients, and resolves a conflict with an existing row (key.c).
 */
#include "postgres.h"

#include "access/xlog.h"
#include "miscadmin.h"
#include "storage/buffile.h"

#include "apply/write/change.h"
#include "apply/group/commit_group.h"
#include "apply/choose/early.h"
#include "apply/group/large_worker.h"
#include "apply/group/pool_worker.h"
#include "apply/group/simple.h"
#include "node/workers/worker.h"
#include "rights/calls.h"
#include "schema/late_rows/rewrite.h"
#include "server/callbacks.h"
#include "server/processes.h"
#include "support/crashpoint.h"
#include "support/wait.h"
#include "versions/key_versions.h"
#include "wal/barrier.h"
#include "wal/local_deletes.h"

/* A written transaction waits this long for the apply worker while it blocks another process. */
#define CERTIFY_TIMEOUT_MS 2000

/* A table of the current batch. */
typedef struct Table
{
	uint64 description; /* see RpStreamChange */
	RpRelationMap *map;
} Table;

static RpMailbox *task;
static bool has_files = false; /* task->files is set up */
static RpCommit commit;
static BufFile *written;
static List *listed; /* the maps of the tables in that file */
static RpStream *streams[RP_MAX_MEMBERS];

static void
written_add(RpWrittenKind kind, Oid relid, RpKeyHash key)
{
	BufFileWrite(written, &(RpLargeWritten) {kind, relid, key}, sizeof(RpLargeWritten));
}

/* Exit callback, and the end of each task. */
static void
files_delete(int code, Datum arg)
{
	if (has_files)
		FileSetDeleteAll(&task->files);
	has_files = false;
}

/* Lock the table of a change, list it, and return its map. ERROR if it is not simple. */
static RpRelationMap *
table_map(Table *tables, const RpStreamChange *change)
{
	Table *table = &tables[change->description % P2P_MAX_BODY_RELATIONS];
	P2pRelation *described = unconstify(P2pRelation *, change->relation);
	RpRelationMap *map;

	if (table->description == change->description)
		return table->map;
	if ((map = rp_simple_map_of(described, &task->set.transactions[0])) == NULL)
		rp_apply_require_alone(&commit.txn);
	*table = (Table) {change->description, map};
	if (map->control == RP_CONTROL_MARK || list_member_ptr(listed, map))
		return map;
	/* the apply worker would find that, too, but only after all the work */
	if (rp_table_has_other_versions(map->relid))
		rp_apply_require_alone(&commit.txn);
	listed = lappend(listed, map);
	written_add(RP_WRITTEN_TABLE, map->relid, (RpKeyHash) {0});
	BufFileWrite(written, described, sizeof(P2pRelation));
	BufFileWrite(written, described->columns, described->ncolumns * sizeof(P2pColumn));
	return map;
}

/* Write the change that the stream has read. A mark of a sequence is kept for the commit. */
static void
change_write(Table *tables)
{
	RpApplyTransaction *txn = &commit.txn;
	RpStreamChange change;
	RpRelationMap *map;
	const RpSetChange *mark;

	if (!rp_stream_change(commit.stream, &change) || !rp_change_is_simple(&change))
		rp_apply_require_alone(txn);
	map = table_map(tables, &change);
	txn->item++;
	if (map->control == RP_CONTROL_MARK)
	{
		if ((mark = rp_set_add(&task->set, &change, SIZE_MAX)) == NULL)
			rp_commit_group_give_up("the transaction has too many marks of sequences");
		task->set.tables[mark->table].has_marks = true;
		txn->changes++;
		return;
	}
	rp_commit_read_ahead(&commit, change.change);
	txn->key_hash = (RpKeyHash) {0};
	rp_apply_change(txn, map, change.tag, change.old_values, change.new_values);
	written_add(change.tag == P2P_TAG_DELETE ? RP_WRITTEN_DELETE : RP_WRITTEN_ROW, map->relid,
				txn->key_hash);
	rp_commit_change_done(&commit);
}

static void
changes_write(void)
{
	Table *tables = palloc0_array(Table, P2P_MAX_BODY_RELATIONS);
	RpStreamStep step;

	rp_relation_maps_hold(true);
	if (commit.early)
		rp_early_begin(&commit.txn);
	while ((step = rp_stream_step(commit.stream)) != RP_STREAM_COMMIT)
	{
		CHECK_FOR_INTERRUPTS();
		if (rp_task_state(task) != RP_TASK_POSTED)
			rp_commit_group_give_up("the transaction was canceled");
		if (step == RP_STREAM_CHANGE)
			change_write(tables);
		else if (commit.early)
			rp_early_wait(&commit.txn, commit.stream);
		else
			rp_stream_fail_incomplete(commit.stream);
	}
	commit.txn.mode = rp_apply_may(&commit.txn)->when_complete;
}

/* Wait until capture has read the local deletes that could concern our inserts. */
static void
deletes_await(void)
{
	ListCell *cell;

	foreach(cell, listed)
	{
		if (!rp_deletes_pending(rp_this_node(), ((RpRelationMap *) lfirst(cell))->relid))
			continue;
		rp_barrier(rp_this_node(), 0);
		return;
	}
}

/* Begin the local transaction, and write all rows. */
static void
transaction_write(RpApplyOrigin *origin)
{
	const RpSetTransaction *transaction = &task->set.transactions[0];
	uint64 relations_used = rp_relations_used_by_code;
	const P2pVector *deps;
	P2pBegin begin;

	rp_commit_begin(&commit, origin);
	commit.stream = streams[origin->slot];
	if (!rp_stream_peek(commit.stream, transaction->begin.seq - 1, &begin, &deps))
		rp_commit_group_give_up("the change log was opened again");
	commit.early = !rp_stream_has(commit.stream, begin.seq - 1, 1);
	rp_commit_start(&commit, &begin);
	rp_commit_enter(&commit, origin, &begin, transaction->deps);
	FileSetInit(&task->files);
	has_files = true;
	written = BufFileCreateFileSet(&task->files, RP_WRITTEN_NAME);
	listed = NIL;
	changes_write();
	rp_commit_leave(&commit);
	rp_apply_close_relations(&commit.txn);
	/* what a function has read can change before the commit */
	if (rp_relations_used_by_code != relations_used)
		rp_apply_require_alone(&commit.txn);
	written_add(RP_WRITTEN_END, InvalidOid, (RpKeyHash) {0});
	BufFileClose(written);
	deletes_await();
}

/*
 * Wait for the apply worker, which can be busy for long. It can also be waiting for our locks, or
 * for a client that does. The deadlock detector does not see that.
 */
static void
certification_await(void)
{
	int64 until_us = rp_monotonic_us() + CERTIFY_TIMEOUT_MS * INT64CONST(1000);

	CHECK_FOR_INTERRUPTS();
	(void) rp_task_advance(task, RP_TASK_POSTED, RP_TASK_WRITTEN);
	while (rp_task_state(task) == RP_TASK_WRITTEN)
	{
		if (rp_monotonic_us() > until_us && rp_own_lock_is_waited_for())
			(void) rp_task_advance(task, RP_TASK_WRITTEN, RP_TASK_CANCELED);
		else
			rp_pause(CERTIFY_TIMEOUT_MS / 10, RP_WAIT_COMMIT_ORDER);
	}
	if (rp_task_state(task) != RP_TASK_CERTIFIED)
		rp_commit_group_give_up("the transaction was canceled");
}

static void
large_apply(RpMailbox *mailbox)
{
	int slot = mailbox->set.slot;
	ErrorContextCallback callback = {error_context_stack, rp_commit_error_context, NULL};

	error_context_stack = &callback;
	task = mailbox;
	rp_before_exit(files_delete, (Datum) 0);
	rp_pool_nest(task);
	rp_pool_upkeep();
	rp_apply_origins[slot].slot = slot;
	if (streams[slot] == NULL)
		streams[slot] = rp_stream_create(rp_this_node(), slot);
	commit.txn.mode = RP_APPLY_LARGE;
	PG_TRY();
	{
		transaction_write(&rp_apply_origins[slot]);
		RP_CRASH_POINT("large_written");
		certification_await();
		rp_commit_group_commit(&commit, &task->set);
		task->commit_end = XactLastCommitEnd;
	}
	PG_FINALLY();
	{
		/* the apply worker can go on with what rp_apply_require_alone() has refused */
		task->has_given_way = rp_apply_may(&commit.txn)->awaits_parts &&
							  geterrcode() != ERRCODE_OBJECT_NOT_IN_PREREQUISITE_STATE;
		files_delete(0, (Datum) 0);
		rp_stream_reset(streams[slot]);
		rp_key_versions_invalidate();
		rp_key_versions_begin();
	}
	PG_END_TRY();
	error_context_stack = callback.previous;
}

void
rp_large_main(Datum dboid)
{
	rp_pool_serve(dboid, large_apply);
}
