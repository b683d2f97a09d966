/*
 * commit_group.c
 *	  Reads a commit group of simple transactions into memory, and writes its rows.
 *
 * A transaction is simple if it only inserts rows, or updates and deletes them by a key that stays
 * the same, and if its tables are simple (simple.c).
 *
 * Superseded updates. A commit group becomes visible at once. So an update need not be written if
 * the next change of its key in the commit group is an update that has all values. The row and its
 * version are the same afterwards. But the skipped update could have met a conflict, which the
 * history must show. So the update that is written is judged by the deps and the old row of the
 * first one that it supersedes. If that finds any conflict, the attempt fails, and the commit group
 * is applied again without skipping. The old values of each further update must be those that the
 * previous one writes.
 *
 * A key set needs each version. So the apply worker skips no update of a tracked table. A parallel
 * worker does, and the apply worker adds all versions when it certifies the commit group
 * (parallel.c).
 *
 * If a function of a user has read a table, it may have missed an earlier commit group or a skipped
 * update. That attempt fails, too. The function gets no error, because it could catch it.
 *
 * Marks of sequences. On a leader, a client's transaction carries a new bound after every 500
 * values of a sequence (sequences/bounds.c). With ten new ids in each transaction, no commit group
 * of 60 would be without one. A mark changes no row, but must follow the marks of earlier commit
 * groups. So a commit group stores its marks last, just before its commit.
 *
 * Keys are compared by their bytes here, and only recent ones are remembered. So two changes of one
 * row can remain unlinked. That costs time, but does no harm (parallel.c).
 */
#include "postgres.h"

#include "access/xact.h"
#include "common/hashfn.h"
#include "miscadmin.h"
#include "utils/memutils.h"
#include "utils/snapmgr.h"

#include "apply/change.h"
#include "apply/commit_group.h"
#include "apply/run.h"
#include "apply/simple.h"
#include "conflict/handlers.h"
#include "node/progress/progress.h"
#include "node/subjects/ended.h"
#include "rights/calls.h"
#include "support/time_limit.h"
#include "wal/barrier.h"

#define RECENT_KEYS 65536

/* The last change of a key. Keys whose hashes share an entry replace each other. */
typedef struct RecentKey
{
	uint64 hash;
	uint64 group;
	RpSetChange *change; /* valid while that commit group is being linked */
} RecentKey;

static RecentKey *recent_keys = NULL;

static bool
is_key(const P2pRelation *table, uint32 column)
{
	return (table->columns[column].flags & P2P_COLUMN_KEY) != 0;
}

static bool
values_are_identical(const P2pValue *a, const P2pValue *b)
{
	return a->kind == b->kind && a->length == b->length &&
		   (a->length == 0 || memcmp(a->data, b->data, a->length) == 0);
}

/* Return whether the table has a key, and two rows of a set have the same bytes in it. */
static bool
keys_are_identical(const P2pRelation *table, const P2pValue *a, const P2pValue *b)
{
	bool has_key = false;

	for (uint32 i = 0; i < table->ncolumns; i++)
	{
		if (!is_key(table, i))
			continue;
		if (a[i].data == NULL || !values_are_identical(&a[i], &b[i]))
			return false;
		has_key = true;
	}
	return has_key;
}

/* Return the row that has the key of a change. */
static const P2pValue *
key_row(const RpSetChange *change)
{
	return change->new_values != NULL ? change->new_values : change->old_values;
}

/* Add the stream's last change to the set. Returns false if it is not simple, or does not fit. */
static bool
change_add(RpChangeSet *set, RpStream *stream)
{
	int known_tables = set->used.tables;
	RpStreamChange sent;
	const RpSetChange *change;

	if (!rp_stream_change(stream, &sent) ||
		(sent.tag != P2P_TAG_INSERT && sent.tag != P2P_TAG_UPDATE && sent.tag != P2P_TAG_DELETE) ||
		(change = rp_set_add(set, &sent, SIZE_MAX)) == NULL)
		return false;
	if (change->table == known_tables)
	{
		const RpRelationMap *map = rp_simple_map(set, change->table);

		if (map == NULL)
			return false;
		set->tables[change->table].may_skip = rp_simple_may_skip(map);
	}
	return change->old_values == NULL ||
		   keys_are_identical(sent.relation, change->old_values, key_row(change));
}

/* Add the stream's current transaction. Returns false, with nothing changed, if that fails. */
static bool
transaction_add(RpChangeSet *set, RpStream *stream, const P2pBegin *begin, const P2pVector *deps)
{
	RpSetExtent before = set->used;

	if (rp_stream_is_large(stream) || !rp_set_add_transaction(set, begin, deps))
		return false;
	while (rp_stream_step(stream) != RP_STREAM_COMMIT)
	{
		if (change_add(set, stream))
			continue;
		rp_set_truncate(set, before);
		rp_stream_rewind(stream);
		return false;
	}
	return true;
}

bool
rp_commit_group_read(RpNode *node, RpApplyOrigin *origin, RpChangeSet *set)
{
	uint64 stored_seq = rp_origin_progress(node, origin->slot).stored_seq;
	bool is_simple = true;
	P2pBegin begin;
	const P2pVector *deps;
	RpApplyState state;

	rp_set_init(set, RP_COMMIT_GROUP_BYTES, origin->slot);
	if (rp_apply_last_seq(origin) >= stored_seq)
		return true;
	rp_waits_limit(RP_LOCK_TIMEOUT_MS, RP_CAPTURE_TIMEOUT_MS);
	StartTransactionCommand();
	PushActiveSnapshot(GetTransactionSnapshot());
	while (set->used.transactions < RP_COMMIT_GROUP_MAX &&
		   set->used.changes < RP_COMMIT_GROUP_CHANGES && rp_apply_last_seq(origin) < stored_seq &&
		   rp_apply_next_is_ready(origin, rp_apply_last_seq(origin), &begin, &deps, &state) &&
		   (is_simple = transaction_add(set, origin->stream, &begin, deps)))
		origin->queued_seq = begin.seq;
	PopActiveSnapshot();
	CommitTransactionCommand();
	rp_waits_limit(0, 0);
	return is_simple || set->used.transactions > 0; /* it may fit into the next set */
}

/* Return a hash of the table and the key of a change, or 0 if the table has no key. */
static uint64
key_hash(const RpSetTable *table, const RpSetChange *change)
{
	const P2pValue *row = key_row(change);
	uint64 hash = 0;

	for (uint32 i = 0; i < table->described.ncolumns; i++)
	{
		if (is_key(&table->described, i))
			hash = hash_bytes_extended(row[i].data, (int) row[i].length, hash + table->name_hash);
	}
	return hash;
}

static bool
supersedes(const RpSetTable *table, const RpSetChange *later, const RpSetChange *earlier)
{
	if (!table->may_skip || later->table != earlier->table || later->tag != P2P_TAG_UPDATE ||
		earlier->tag != P2P_TAG_UPDATE)
		return false;
	for (uint32 i = 0; i < table->described.ncolumns; i++)
	{
		/* the local row has an unchanged value only if the earlier update has left it, too */
		if ((p2p_value_is_unchanged(&later->new_values[i]) &&
			 !values_are_identical(&later->new_values[i], &earlier->new_values[i])) ||
			later->new_values[i].kind == P2P_VALUE_ABSENT)
			return false;
		if (later->old_values != NULL && p2p_value_is_sent(&later->old_values[i]) &&
			!values_are_identical(&later->old_values[i], &earlier->new_values[i]))
			return false;
	}
	return keys_are_identical(&table->described, later->new_values, earlier->new_values);
}

void
rp_commit_group_link(RpChangeSet *set, uint64 number)
{
	if (recent_keys == NULL)
		recent_keys = MemoryContextAllocZero(TopMemoryContext, RECENT_KEYS * sizeof(RecentKey));
	for (RpSetChange *change = set->first; change != NULL; change = change->next)
	{
		const RpSetTable *table = &set->tables[change->table];
		uint64 hash = key_hash(table, change);
		RecentKey *last = &recent_keys[hash % RECENT_KEYS];
		RpSetChange *earlier = last->change;

		if (hash == 0)
			continue;
		if (last->hash == hash && last->group != number)
			change->after = last->group;
		else if (last->hash == hash && supersedes(table, change, earlier))
		{
			earlier->is_superseded = true;
			change->after = earlier->after;
			change->since = earlier->since != NULL ? earlier->since : earlier;
		}
		*last = (RecentKey) {hash, number, change};
	}
}

/* Lock the tables of a set, and fill `maps`. They can have changed since the set was read. */
static void
tables_lock(RpChangeSet *set, RpRelationMap **maps)
{
	for (int i = 0; i < set->used.tables; i++)
	{
		maps[i] = rp_simple_map(set, i);
		if (maps[i] == NULL || (set->tables[i].may_skip && !rp_simple_may_skip(maps[i])))
			rp_commit_group_give_up("a table has changed");
		set->tables[i].relid = maps[i]->relid;
		set->tables[i].has_marks = maps[i]->control == RP_CONTROL_MARK;
		set->tables[i].is_tracked = rp_handlers_of(maps[i]->relid) != NULL;
	}
}

static void
change_write(RpApplyTransaction *txn, const RpChangeSet *set, RpRelationMap *map,
			 RpSetChange *change, bool skips)
{
	const RpSetChange *judge = skips && change->since != NULL ? change->since : change;

	if (judge != change)
	{
		(void) rp_run_flush(txn); /* with the deps of this transaction */
		txn->supersedes = true;
		txn->deps = set->transactions[judge->transaction].deps;
	}
	txn->key_hash = (RpKeyHash) {0};
	rp_apply_change(txn, map, change->tag, judge->old_values, change->new_values);
	change->key = txn->key_hash;
	txn->supersedes = false;
	txn->deps = set->transactions[change->transaction].deps;
}

void
rp_commit_group_write(RpCommit *commit, RpChangeSet *set, bool skips, RpCommitGroupHook hook)
{
	RpApplyTransaction *txn = &commit->txn;
	RpRelationMap *maps[RP_SET_TABLES] = {0};
	RpSetChange *change = set->first;
	uint64 relations_used = rp_relations_used_by_code;

	rp_commit_begin(commit, &rp_apply_origins[set->slot]);
	commit->origin->slot = set->slot;
	commit->grouped = true;
	rp_commit_start(commit, &set->transactions[0].begin);
	tables_lock(set, maps);
	for (int transaction = 0; transaction < set->used.transactions; transaction++)
	{
		rp_commit_enter(commit, &set->transactions[transaction].begin,
						set->transactions[transaction].deps);
		for (; change != NULL && change->transaction == transaction; change = change->next)
		{
			bool skips_here = skips && !set->tables[change->table].is_tracked;

			CHECK_FOR_INTERRUPTS();
			*rp_applying = (RpOverdueChange) {set->slot, commit->seq, ++txn->item};
			commit->superseded += skips_here && change->is_superseded;
			if ((skips_here && change->is_superseded) || set->tables[change->table].has_marks)
				continue;
			commit->set_table = &set->tables[change->table].described;
			commit->set_tag = change->tag;
			hook(commit, change);
			change_write(txn, set, maps[change->table], change, skips_here);
			commit->set_table = NULL;
		}
		rp_commit_leave(commit);
	}
	txn->changes += commit->superseded;
	rp_applying->change = 0;
	rp_apply_close_relations(txn);
	if (skips && rp_relations_used_by_code != relations_used)
		rp_apply_require_alone(txn);
}

void
rp_commit_group_commit(RpCommit *commit, const RpChangeSet *set)
{
	for (const RpSetChange *change = set->first; change != NULL; change = change->next)
	{
		RpRelationMap *map;

		if (!set->tables[change->table].has_marks)
			continue;
		if ((map = rp_simple_map(set, change->table)) == NULL)
			rp_commit_group_give_up("a table has changed");
		/* the snapshot of the commit group may be older than the commit of the previous one */
		PushActiveSnapshot(GetTransactionSnapshot());
		rp_apply_change(&commit->txn, map, change->tag, change->old_values, change->new_values);
		PopActiveSnapshot();
	}
	rp_apply_close_relations(&commit->txn);
	rp_commit_finish(commit);
}

void
rp_commit_group_give_up(const char *why)
{
	ereport(ERROR, errcode(ERRCODE_T_R_SERIALIZATION_FAILURE), errmsg_internal("%s", why));
}

void
rp_commit_group_abort(MemoryContext memory)
{
	ErrorData *error;

	(void) rp_time_limit_stop();
	MemoryContextSwitchTo(memory);
	error = CopyErrorData();
	FlushErrorState();
	rp_commit_abort();
	MemoryContextSwitchTo(memory);
	ereport(DEBUG1,
			errmsg_internal("will retry a commit group in another way: %s", error->message));
	FreeErrorData(error);
}
