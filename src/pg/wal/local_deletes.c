/*
 * local_deletes.c
 *	  Keeps track of the tables that may have a local delete which capture has not decoded yet, and
 *	  wakes capture after a commit.
 *
 * Apply compares an incoming change with a local delete by the delete's tombstone. But a local
 * delete has no tombstone until capture has decoded its commit. So when apply finds neither a row
 * nor a tombstone for a key, it must know whether such a delete may exist. For this, RpDeletes has
 * two numbers for each bucket of table oids:
 *
 *	  deleting      number of transactions between their announcement and their end
 *	  deleted_lsn   greatest end of the commit record of such a transaction
 *
 * A transaction D that deletes does this, in this order:
 *
 *	  (1) pre-commit callback: deleting++                (full barrier)
 *	  (2) commit record, ending at L
 *	  (3) D leaves the list of running transactions: its deletes become visible
 *	  (4) commit callback: deleted_lsn = max(deleted_lsn, L), then deleting--
 *
 * Later capture writes D to this node's own log, and then moves captured_lsn to L or beyond. Apply
 * must do this, in this order (apply/write/key.c; versions/own_log.c: rp_apply_deletes_catch_up):
 *
 *	  (a) look for the row: there is none
 *	  (b) rp_deletes_pending: reads captured_lsn, then deleting, then deleted_lsn
 *	  (c) if that is true, wait for a barrier
 *	  (d) read the own log up to its end, and look for a tombstone
 *
 * Why this is sufficient: assume that (a) found no row because of D. Then (3) was before (a), so
 * (1) was before (b). If (b) reads deleting = 0, then (4) is complete, and (b) reads deleted_lsn
 * >= L. If that is not greater than the captured_lsn that (b) read first, capture has passed L,
 * and (d) finds the tombstone. A transaction D that commits after (a) did not hide the row from
 * (a).
 *
 * The argument fails if apply looks for tombstones before (b), or for the row after (b). The
 * argument also holds with synchronous_commit = off: (4) does not wait for a flush, and the barrier
 * at (c) flushes the WAL.
 *
 * The commands and transactions below announce tables before they commit. An unnecessary
 * announcement only costs time, but a missing one can make nodes diverge.
 *
 *	  - DELETE, MERGE and statements with modifying CTEs: their result relations;
 *	  - UPDATE, also that of ON CONFLICT: a table in which it changes a replica identity, or from
 *	    which it moves a row to another partition. If the statement or a trigger can do that, each
 *	    new row is compared with its old one. So a trigger that only sets updated_at announces
 *	    nothing;
 *	  - TRUNCATE: every table;
 *	  - transactions that began before the database was a node: every table;
 *	  - transactions under a replication origin that do not belong to our workers: every table;
 *	  - COMMIT PREPARED: every table. The counter is raised before the command, and lowered after
 *	    the transaction around it. So nothing must be remembered while a transaction is prepared;
 *	    a restart could lose that;
 *	  - subscription workers of the server: every table, from their first transaction until they
 *	    exit. They bypass executor and utility hooks, and commit prepared transactions between our
 *	    callbacks.
 *
 * The announcement of an aborted subtransaction remains. Extensions that delete rows of replicated
 * tables through the table access method alone are not noticed. Our own workers announce nothing:
 * apply itself enters the tombstones of what it deletes.
 *
 * Counters are raised and lowered without locks. They are lowered on the same RpNode entry on which
 * they were raised, even if the node is gone by then (node/shmem.c). The callbacks run in every
 * process of the cluster, and return at once in a database without a node.
 */
#include "postgres.h"

#include "access/relation.h"
#include "access/transam.h"
#include "access/twophase.h"
#include "access/xact.h"
#include "access/xlog.h"
#include "catalog/pg_class.h"
#include "commands/trigger.h"
#include "common/hashfn.h"
#include "executor/executor.h"
#include "miscadmin.h"
#include "nodes/parsenodes.h"
#include "port/pg_bitutils.h"
#include "replication/logicalworker.h"
#include "replication/origin.h"
#include "tcop/utility.h"
#include "utils/datum.h"
#include "utils/lsyscache.h"
#include "utils/rel.h"
#include "utils/relcache.h"

#include "node/progress/progress.h"
#include "node/progress/sync_state.h"
#include "node/workers/worker.h"
#include "query/catalog.h"
#include "query/partition_bound.h"
#include "server/callbacks.h"
#include "server/check_options.h"
#include "server/compat_origins.h"
#include "server/row_routing.h"
#include "support/atomic_max.h"
#include "support/own_lock.h"
#include "wal/local_deletes.h"

StaticAssertDecl(RP_DELETE_BUCKETS % 64 == 0, "RP_DELETE_EVERY is bit 0 of the last word");

/* A statement with more result relations than this announces every table. */
#define MAX_ANNOUNCED_RELATIONS 32

#define BUCKET_WORDS (RP_DELETE_BUCKETS / 64 + 1)

/* The announcements of the running transaction. */
static struct
{
	bool any;
	uint64 buckets[BUCKET_WORDS]; /* bit set; the last is RP_DELETE_EVERY */
	RpNode *raised;               /* entry whose counters are raised, or NULL */
	XLogRecPtr prepared_end;      /* end of a COMMIT PREPARED inside the transaction */
} announced;

/* Entry on which this subscription worker has raised RP_DELETE_EVERY until it exits, or NULL. */
static RpNode *subscription_node = NULL;

uint32
rp_delete_bucket(Oid table)
{
	if (!OidIsValid(table))
		return RP_DELETE_EVERY;
	return murmurhash32(table) % RP_DELETE_BUCKETS;
}

/* Lower the counter of a bucket. If lsn is valid, first publish it as the end of a commit. */
static void
bucket_lower(RpNode *node, uint32 bucket, XLogRecPtr lsn)
{
	Assert(pg_atomic_read_u32(&node->deletes->deleting[bucket]) > 0);
	if (!XLogRecPtrIsInvalid(lsn))
		rp_atomic_raise(&node->deletes->deleted_lsn[bucket], lsn);
	pg_atomic_fetch_sub_u32(&node->deletes->deleting[bucket], 1);
}

/*
 * Return whether this is a worker of ours that publishes no deletes. join/differences/resend.c and
 * feeds/write_rows.c do publish some.
 */
static bool
is_exempt(void)
{
	return rp_in_worker && (replorigin_session_origin != InvalidRepOriginId ||
							!(rp_worker_is(RP_WORKER_JOIN) || rp_worker_is(RP_WORKER_FEED)));
}

/* Announce that this transaction may delete from a table, or from any table (InvalidOid). */
void
rp_deletes_announce(Oid table)
{
	uint32 bucket = rp_delete_bucket(table);
	uint64 bit = UINT64CONST(1) << (bucket % 64);

	if (is_exempt() || (announced.buckets[bucket / 64] & bit) != 0)
		return;
	announced.any = true;
	announced.buckets[bucket / 64] |= bit;
	if (announced.raised != NULL) /* another pre-commit callback, after ours, deletes */
		pg_atomic_fetch_add_u32(&announced.raised->deletes->deleting[bucket], 1);
}

/* Set *bucket to the first announced bucket from *bucket on; false: there is none. */
static bool
announced_find(uint32 *bucket)
{
	for (uint32 word = *bucket / 64; word < BUCKET_WORDS; word++)
	{
		uint64 bits = announced.buckets[word];

		if (word == *bucket / 64)
			bits &= PG_UINT64_MAX << (*bucket % 64);
		if (bits != 0)
		{
			*bucket = word * 64 + (uint32) pg_rightmost_one_pos64(bits);
			return true;
		}
	}
	return false;
}

/* Raise the counters of all announced buckets. */
static void
announced_raise(RpNode *node)
{
	Assert(announced.any && announced.raised == NULL);
	announced.raised = node;
	for (uint32 bucket = 0; announced_find(&bucket); bucket++)
		pg_atomic_fetch_add_u32(&node->deletes->deleting[bucket], 1);
}

/* Lower the raised counters, publish lsn if it is valid, and forget the announcements. */
static void
announced_end(XLogRecPtr lsn)
{
	if (!announced.any)
		return;
	for (uint32 bucket = 0; announced.raised != NULL && announced_find(&bucket); bucket++)
		bucket_lower(announced.raised, bucket, lsn);
	memset(&announced, 0, sizeof(announced));
}

/* May table have a local delete that committed after lsn, or is about to commit? */
bool
rp_deletes_since(RpNode *node, Oid table, XLogRecPtr lsn)
{
	uint32 buckets[] = {rp_delete_bucket(table), RP_DELETE_EVERY};

	pg_memory_barrier();
	for (size_t i = 0; i < lengthof(buckets); i++)
	{
		if (pg_atomic_read_u32(&node->deletes->deleting[buckets[i]]) > 0)
			return true;
		pg_read_barrier();
		if (pg_atomic_read_u64(&node->deletes->deleted_lsn[buckets[i]]) > lsn)
			return true;
	}
	return false;
}

/*
 * May table have a local delete that has no tombstone yet? The head of this file explains the order
 * of the reads.
 */
bool
rp_deletes_pending(RpNode *node, Oid table)
{
	return rp_deletes_since(node, table, rp_captured_lsn(node));
}

/*
 * The server's check of a foreign key does not see the children that apply has not committed yet.
 * If apply has not locked their parents, this waits for its commit (conflict/orphans.c).
 */
static void
referenced_lock(Relation rel)
{
	for (int i = 0; rel->trigdesc != NULL && i < rel->trigdesc->numtriggers; i++)
	{
		if (RI_FKey_trigger_type(rel->trigdesc->triggers[i].tgfoid) != RI_TRIGGER_PK)
			continue;
		if (!rel->rd_rel->relispartition)
			rp_own_lock_one(RP_LOCK_DELETES, RelationGetRelid(rel), RP_SHARED);
		return;
	}
}

/* A table in which an update may change keys. In the memory of its statement. */
typedef struct KeyWatch
{
	const ResultRelInfo *table;
	/* those of the replica identity and the partition bound, numbered as in a plan */
	Bitmapset *columns;
} KeyWatch;

/* An RpRowVisitor for a row that moves to another partition. */
static void
row_moves(void *watch, TupleTableSlot *row)
{
	Relation rel = ((KeyWatch *) watch)->table->ri_RelationDesc;

	referenced_lock(rel);
	rp_deletes_announce(RelationGetRelid(rel));
}

/* An RpRowVisitor for the new row of an update. A key with other bytes counts as changed. */
static void
key_compare(void *arg, TupleTableSlot *row)
{
	KeyWatch *watch = arg;
	TupleTableSlot *old = rp_check_options_old_row(watch->table);
	bool is_same = old != NULL;

	for (int bit = -1; is_same && (bit = bms_next_member(watch->columns, bit)) >= 0;)
	{
		int attno = bit + FirstLowInvalidHeapAttributeNumber;
		Form_pg_attribute column = TupleDescAttr(row->tts_tupleDescriptor, attno - 1);
		bool was_null;
		bool is_null;
		Datum before = slot_getattr(old, attno, &was_null);
		Datum after = slot_getattr(row, attno, &is_null);

		is_same = was_null == is_null &&
				  (is_null || datum_image_eq(before, after, column->attbyval, column->attlen));
	}
	if (!is_same)
		row_moves(watch, row);
}

/* Return whether a table may have a second key (tables/replica_identity.c). */
static bool
has_marked_index(Relation rel)
{
	const ListCell *cell;

	foreach(cell, RelationGetIndexList(rel))
	{
		if (get_index_isreplident(lfirst_oid(cell)))
			return true;
	}
	return false;
}

/* Announce a table as soon as a statement changes the key or the partition of one of its rows. */
static void
updates_watch(ResultRelInfo *target, EState *estate)
{
	Relation rel = target->ri_RelationDesc;
	Bitmapset *updated = ExecGetAllUpdatedCols(target, estate);
	bool has_trigger = target->ri_TrigDesc != NULL && target->ri_TrigDesc->trig_update_before_row;
	bool is_full = rel->rd_rel->relreplident == REPLICA_IDENTITY_FULL;
	MemoryContext old;
	Bitmapset *key;
	KeyWatch *watch;

	if (bms_is_empty(updated))
		return; /* an INSERT without ON CONFLICT DO UPDATE */
	if (rel->rd_rel->relkind == RELKIND_PARTITIONED_TABLE)
		rp_deletes_announce(InvalidOid); /* the partitions of an upsert are not known yet */
	if (rel->rd_rel->relkind != RELKIND_RELATION)
		return;
	old = MemoryContextSwitchTo(estate->es_query_cxt);
	key = RelationGetIndexAttrBitmap(rel, is_full ? INDEX_ATTR_BITMAP_PRIMARY_KEY
												  : INDEX_ATTR_BITMAP_IDENTITY_KEY);
	/* the server has no bitmap for that key alone, so take those of all unique indexes */
	if (is_full && has_marked_index(rel))
		key = RelationGetIndexAttrBitmap(rel, INDEX_ATTR_BITMAP_KEY);
	watch = palloc_object(KeyWatch);
	*watch = (KeyWatch) {target, bms_union(key, rp_bound_columns(rel))};
	MemoryContextSwitchTo(old);
	/* the whole row identifies it, so each update removes one */
	if (is_full && bms_is_empty(key))
	{
		rp_deletes_announce(RelationGetRelid(rel));
		return;
	}
	if (!has_trigger && !bms_overlap(watch->columns, updated))
		return;
	rp_check_options_add_update(estate, target, key_compare, watch);
	if (rel->rd_rel->relispartition)
		rp_routing_watch_moves(estate, target, row_moves, watch);
}

/* Announce the tables from which a started statement may delete. */
static void
announce_statement(QueryDesc *query)
{
	EState *estate = query->estate;
	bool deletes = query->operation != CMD_UPDATE && query->operation != CMD_INSERT;
	bool has_many = list_length(estate->es_opened_result_relations) > MAX_ANNOUNCED_RELATIONS;
	bool is_node = rp_node_current() != NULL;
	ListCell *cell;

	if (query->plannedstmt->hasModifyingCTE)
		deletes = true;
	foreach(cell, is_node && (deletes || has_many) ? estate->es_opened_result_relations : NIL)
		referenced_lock(((ResultRelInfo *) lfirst(cell))->ri_RelationDesc);
	if (!is_node || has_many)
	{
		rp_deletes_announce(InvalidOid);
		return;
	}
	foreach(cell, estate->es_opened_result_relations)
	{
		ResultRelInfo *target = lfirst(cell);
		Relation rel = target->ri_RelationDesc;
		bool partitioned = rel->rd_rel->relkind == RELKIND_PARTITIONED_TABLE;

		if (!RelationIsPermanent(rel) && !rp_relation_can_be_logged(RelationGetRelid(rel)))
			continue;
		if (partitioned && query->operation == CMD_UPDATE && !deletes)
			continue; /* its partitions are in the list, too */
		if (deletes)
			rp_deletes_announce(partitioned ? InvalidOid : RelationGetRelid(rel));
		else
			updates_watch(target, estate);
	}
}

void
rp_deletes_started(QueryDesc *query, int eflags)
{
	if (rp_shared == NULL || rp_in_worker || (eflags & EXEC_FLAG_EXPLAIN_ONLY) != 0 ||
		query->estate->es_opened_result_relations == NIL)
		return;
	announce_statement(query);
}

void
rp_deletes_truncate_utility(RpUtilityCall *call)
{
	if (rp_shared != NULL)
		rp_deletes_announce(InvalidOid);
	rp_utility_continue(call);
}

void
rp_deletes_transaction_utility(RpUtilityCall *call)
{
	const TransactionStmt *statement = castNode(TransactionStmt, call->planned->utilityStmt);
	bool commit_prepared = max_prepared_xacts > 0 && statement->kind == TRANS_STMT_COMMIT_PREPARED;

	if (rp_shared != NULL && commit_prepared)
	{
		RpNode *node = rp_node_current();

		rp_deletes_announce(InvalidOid);
		if (node != NULL && announced.any && announced.raised == NULL)
			announced_raise(node);
	}
	rp_utility_continue(call);
	/* The last record that this process wrote ends at or after the prepared commit's. */
	if (commit_prepared)
		announced.prepared_end = XactLastRecEnd;
}

/*
 * Lower the counter that this subscription worker has raised, and publish the end of its last
 * commit.
 */
static void
subscription_lower(int code, Datum unused)
{
	(void) code;
	(void) unused;
	if (subscription_node != NULL)
		bucket_lower(subscription_node, RP_DELETE_EVERY, Max(XactLastCommitEnd, XactLastRecEnd));
	subscription_node = NULL;
}

/* Announce every table until this subscription worker exits. */
static void
subscription_raise(RpNode *node)
{
	if (subscription_node == node)
		return;
	rp_on_exit(subscription_lower, (Datum) 0);
	subscription_lower(0, (Datum) 0);
	pg_atomic_fetch_add_u32(&node->deletes->deleting[RP_DELETE_EVERY], 1);
	subscription_node = node;
}

/*
 * Return whether capture is to read this commit during its flush (capture/ahead.c). A synchronous
 * commit also ends a rest of capture, and could not do so later: it runs its commit callback only
 * after other nodes have acknowledged it.
 */
static bool
wakes_capture_early(RpNode *node)
{
	if (synchronous_commit > SYNCHRONOUS_COMMIT_LOCAL_FLUSH && rp_sync_is_running())
		return true;
	return synchronous_commit > SYNCHRONOUS_COMMIT_OFF && XactLastRecEnd != 0 &&
		   pg_atomic_read_u64(&node->progress->capture_listens) != PG_UINT64_MAX;
}

/* Before the commit record is written: raise the counters of the announced buckets. */
static void
before_commit(void)
{
	RpNode *node = rp_node_current();

	if (node == NULL || is_exempt())
		return;
	if (IsLogicalWorker())
		subscription_raise(node);
	else if (replorigin_session_origin != InvalidRepOriginId)
		rp_deletes_announce(InvalidOid);
	if (announced.any && announced.raised == NULL)
		announced_raise(node);
	if (TransactionIdIsValid(GetTopTransactionIdIfAny()) && wakes_capture_early(node))
	{
		pg_atomic_write_u64(&node->progress->committing_lsn, GetXLogInsertRecPtr());
		rp_worker_wake(node, RP_WORKER_CAPTURE);
	}
}

/*
 * After a commit: lower the counters, publish the end of the commit record, and wake capture.
 * Apply's commits of remote transactions do not wake it.
 */
static void
after_commit(void)
{
	RpNode *node = rp_node_current();
	bool is_remote = rp_in_worker && replorigin_session_origin != InvalidRepOriginId;
	XLogRecPtr end = InvalidXLogRecPtr;

	if (TransactionIdIsValid(GetTopTransactionIdIfAny()))
		end = XactLastCommitEnd;
	if (announced.prepared_end > end)
		end = announced.prepared_end;
	announced_end(end);
	if (node == NULL || XLogRecPtrIsInvalid(end) || is_remote)
		return;
	rp_commit_publish(node, end);
}

/*
 * After an abort: lower the counters. A COMMIT PREPARED may have succeeded before the transaction
 * around it failed. The end of its commit record is then unknown, so the end of the WAL is
 * published instead.
 */
static void
after_abort(void)
{
	bool every = announced.raised != NULL && (announced.buckets[BUCKET_WORDS - 1] & 1) != 0;

	announced_end(every ? GetXLogInsertRecPtr() : InvalidXLogRecPtr);
}

void
rp_deletes_xact_event(XactEvent event)
{
	if (rp_shared == NULL)
		return;
	switch (event)
	{
		case XACT_EVENT_PRE_COMMIT:
		case XACT_EVENT_PRE_PREPARE:
			before_commit();
			break;
		case XACT_EVENT_COMMIT:
			after_commit();
			break;
		case XACT_EVENT_ABORT:
			after_abort();
			break;
		case XACT_EVENT_PREPARE:
			announced_end(InvalidXLogRecPtr);
			break;
		case XACT_EVENT_PARALLEL_PRE_COMMIT:
		case XACT_EVENT_PARALLEL_COMMIT:
		case XACT_EVENT_PARALLEL_ABORT:
			break;
	}
}
