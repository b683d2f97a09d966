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
 * Only an update of the same origin supersedes another.
 *
 * Postponed changes. Assume that each order also updates the one row of its warehouse. A parallel
 * worker cannot write that row before the previous commit group has committed. If it waited there,
 * all would be serial. So it leaves out the changes of such keys, writes the rest, and then enters
 * their transactions again. This needs a table without a second unique key, in which the order of
 * different keys does not matter. A transaction with postponed changes takes two subtransactions,
 * so its commit group has room for fewer.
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
 * row can remain unlinked. That costs time, but does no harm: see parallel.c, and order_check().
 */
#include "postgres.h"

#include "access/xact.h"
#include "common/hashfn.h"
#include "miscadmin.h"
#include "utils/memutils.h"
#include "utils/snapmgr.h"

#include "apply/write/change.h"
#include "apply/group/commit_group.h"
#include "apply/write/run.h"
#include "apply/group/simple.h"
#include "conflict/handlers.h"
#include "membership/applied_vector.h"
#include "node/progress/progress.h"
#include "node/subjects/ended.h"
#include "node/workers/worker.h"
#include "rights/calls.h"
#include "support/time_limit.h"
#include "wal/barrier.h"

#define RECENT_KEYS 65536
#define RECENT_WAYS 4 /* a key can be in so many entries */

/* The last change of a key. */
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

bool
rp_change_is_simple(const RpStreamChange *change)
{
	if (change->tag != P2P_TAG_INSERT && change->tag != P2P_TAG_UPDATE &&
		change->tag != P2P_TAG_DELETE)
		return false;
	return change->old_values == NULL ||
		   keys_are_identical(change->relation, change->old_values,
							  change->new_values != NULL ? change->new_values : change->old_values);
}

/* Add the stream's last change to the set. Returns false if it is not simple, or does not fit. */
static bool
change_add(RpChangeSet *set, RpStream *stream)
{
	int known_tables = set->used.tables;
	RpStreamChange sent;
	const RpSetChange *change;

	if (!rp_stream_change(stream, &sent) || !rp_change_is_simple(&sent) ||
		(change = rp_set_add(set, &sent, SIZE_MAX)) == NULL)
		return false;
	if (change->table == known_tables)
	{
		const RpRelationMap *map = rp_simple_map(set, change->table);

		if (map == NULL)
			return false;
		set->tables[change->table].may_skip = rp_simple_may_skip(map);
	}
	return true;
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

/*
 * Return the entry of a key, or else the oldest one in its place. With only one choice, the keys of
 * the open commit groups would often replace each other, and each missed link costs a rollback.
 */
static RecentKey *
recent_key(uint64 hash)
{
	RecentKey *ways = &recent_keys[hash % (RECENT_KEYS / RECENT_WAYS) * RECENT_WAYS];
	RecentKey *oldest = ways;

	for (RecentKey *entry = ways; entry < ways + RECENT_WAYS; entry++)
	{
		if (entry->hash == hash)
			return entry;
		if (entry->group < oldest->group)
			oldest = entry;
	}
	return oldest;
}

/* Add n to the postponed changes of a transaction. Return how many subtransactions that adds. */
static int
postponed_count(RpChangeSet *set, const RpSetChange *change, int n)
{
	int *count = &set->transactions[change->transaction].npostponed;

	if (!change->is_postponed)
		return 0;
	*count += n;
	return (*count > 0) - (*count - n > 0);
}

/*
 * Link the changes from `first` on to the last earlier change of their key. Changes that must wait
 * for a commit group after `committed` are postponed. Return how many subtransactions that adds.
 */
static int
changes_link(RpChangeSet *set, RpSetChange *first, uint64 number, uint64 committed)
{
	int added = 0;

	if (recent_keys == NULL)
		recent_keys = MemoryContextAllocZero(TopMemoryContext, RECENT_KEYS * sizeof(RecentKey));
	for (RpSetChange *change = first; change != NULL; change = change->next)
	{
		const RpSetTable *table = &set->tables[change->table];
		uint64 hash = key_hash(table, change);
		RecentKey *last = recent_key(hash);
		RpSetChange *earlier = last->hash == hash && last->group == number ? last->change : NULL;

		if (hash == 0)
			continue;
		if (last->hash == hash)
			change->after = earlier != NULL ? earlier->after : last->group;
		change->is_postponed = table->may_skip && change->after > committed;
		added += postponed_count(set, change, 1);
		if (earlier != NULL && supersedes(table, change, earlier))
		{
			earlier->is_superseded = true;
			added += postponed_count(set, earlier, -1);
			change->since = earlier->since != NULL ? earlier->since : earlier;
		}
		*last = (RecentKey) {hash, number, change};
	}
	return added;
}

/* Return whether the next transaction of an origin is ready and durable. If so, it is peeked. */
static bool
next_is_ready(const RpApplyOrigin *origin, P2pBegin *begin, const P2pVector **deps)
{
	uint64 last_seq = rp_apply_last_seq(origin);
	RpApplyState state;

	return last_seq < rp_origin_progress(rp_this_node(), origin->slot).stored_seq &&
		   rp_apply_next_is_ready(origin, last_seq, begin, deps, &state);
}

/* Set set->slot to the next other origin that has a transaction. Return false if there is none. */
static bool
origin_change(const RpGroupRequest *request, RpChangeSet *set, P2pBegin *begin,
			  const P2pVector **deps)
{
	int nmembers = rp_this_node()->nmembers;

	for (int i = 1; i < nmembers; i++)
	{
		const RpApplyOrigin *origin = &rp_apply_origins[set->slot = (set->slot + 1) % nmembers];

		if (request->may_take(origin) && next_is_ready(origin, begin, deps))
			return true;
	}
	return false;
}

/* The loop of rp_commit_group_read(). Returns false if it has ended at a transaction. */
static bool
transactions_add(const RpGroupRequest *request, RpChangeSet *set)
{
	/* several origins and postponed changes need a kind of note that 0.1.0 cannot read */
	bool may_mix = rp_applied_vector_exists();
	int postponing = 0; /* transactions that need a second subtransaction */
	P2pBegin begin;
	const P2pVector *deps;

	/* a change that follows a postponed one must be postponed, too, so keep room for that */
	while (set->used.transactions + postponing + (postponing > 0) < RP_COMMIT_GROUP_MAX &&
		   set->used.changes < RP_COMMIT_GROUP_CHANGES &&
		   (next_is_ready(&rp_apply_origins[set->slot], &begin, &deps) ||
			(may_mix && set->used.transactions > 0 && origin_change(request, set, &begin, &deps))))
	{
		RpApplyOrigin *origin = &rp_apply_origins[set->slot];
		RpSetChange *last = set->used.last;
		bool may_postpone = may_mix && set->used.transactions + 1 < RP_COMMIT_GROUP_MAX;

		if (!transaction_add(set, origin->stream, &begin, deps))
			return false;
		origin->queued_seq = begin.seq;
		postponing += changes_link(set, last != NULL ? last->next : set->first, request->number,
								   may_postpone ? request->committed : PG_UINT64_MAX);
	}
	return true;
}

bool
rp_commit_group_read(const RpGroupRequest *request, RpChangeSet *set)
{
	const RpApplyOrigin *first = request->first;
	bool is_simple;

	rp_set_init(set, RP_COMMIT_GROUP_BYTES, first->slot);
	if (rp_apply_last_seq(first) >= rp_origin_progress(rp_this_node(), first->slot).stored_seq)
		return true;
	rp_waits_limit(RP_LOCK_TIMEOUT_MS, RP_CAPTURE_TIMEOUT_MS);
	StartTransactionCommand();
	PushActiveSnapshot(GetTransactionSnapshot());
	is_simple = transactions_add(request, set);
	PopActiveSnapshot();
	CommitTransactionCommand();
	rp_waits_limit(0, 0);
	return is_simple || set->used.transactions > 0; /* it may fit into the next set */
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

/* A commit group that is being written. */
typedef struct Writing
{
	RpCommit *commit;
	RpChangeSet *set;
	RpRelationMap *maps[RP_SET_TABLES];
	bool skips;
	RpCommitGroupHook hook;
	int nbehind; /* rows whose updates were skipped, and whose last update is not written yet */
} Writing;

static void
change_write(Writing *w, RpSetChange *change)
{
	RpCommit *commit = w->commit;
	RpApplyTransaction *txn = &commit->txn;
	const RpSetTable *table = &w->set->tables[change->table];
	bool skips = w->skips && !table->is_tracked;
	const RpSetChange *judge = skips && change->since != NULL ? change->since : change;

	CHECK_FOR_INTERRUPTS();
	*rp_applying = (RpOverdueChange) {commit->origin->slot, commit->seq, ++txn->item};
	if (skips)
		w->nbehind += change->is_superseded - (change->since != NULL);
	if ((skips && change->is_superseded) || table->has_marks)
	{
		commit->part->superseded += !table->has_marks;
		txn->changes++;
		return;
	}
	commit->set_table = &table->described;
	commit->set_tag = change->tag;
	w->hook(commit, change);
	if (judge != change)
	{
		(void) rp_run_flush(txn); /* with the deps of this transaction */
		txn->deps = w->set->transactions[judge->transaction].deps;
	}
	/* another origin can meet a row that is behind, if it writes the key with other bytes */
	txn->supersedes =
		judge != change || (skips && table->may_skip && w->nbehind > 0 && commit->nparts > 1);
	txn->key_hash = (RpKeyHash) {0};
	txn->insert_kind = change->insert_kind;
	rp_apply_change(txn, w->maps[change->table], change->tag, judge->old_values,
					change->new_values);
	change->key = txn->key_hash;
	txn->supersedes = false;
	txn->deps = w->set->transactions[change->transaction].deps;
	commit->set_table = NULL;
}

/* Return whether this process writes a change in the second pass. */
static bool
is_written_last(const Writing *w, const RpSetChange *change)
{
	return !rp_apply_may(&w->commit->txn)->has_worker_state && change->is_postponed &&
		   !change->is_superseded;
}

/* Write the postponed changes of all transactions, or all other changes. */
static void
pass_write(Writing *w, bool postponed)
{
	RpSetChange *change = w->set->first;

	for (int i = 0; i < w->set->used.transactions; i++)
	{
		const RpSetTransaction *transaction = &w->set->transactions[i];
		RpApplyOrigin *origin = &rp_apply_origins[transaction->slot];
		bool enters = !postponed || transaction->npostponed > 0;

		origin->slot = transaction->slot; /* a parallel worker has not set it */
		if (enters)
			rp_commit_enter(w->commit, origin, &transaction->begin, transaction->deps);
		for (; change != NULL && change->transaction == i; change = change->next)
		{
			if (is_written_last(w, change) == postponed)
				change_write(w, change);
		}
		if (enters)
			rp_commit_leave(w->commit);
	}
}

/* Give up if a change has overtaken a postponed one of the same key, which linking has missed. */
static void
order_check(const Writing *w)
{
	bool may_be_postponed[4096] = {0}; /* by a part of the key's hash */

	for (const RpSetChange *change = w->set->first; change != NULL; change = change->next)
	{
		bool *may_be = &may_be_postponed[change->key.h1 % lengthof(may_be_postponed)];

		if (is_written_last(w, change))
			*may_be = true;
		else if (*may_be && !change->is_superseded)
		{
			for (const RpSetChange *other = w->set->first; other != change; other = other->next)
			{
				if (is_written_last(w, other) &&
					memcmp(&other->key, &change->key, sizeof(RpKeyHash)) == 0)
					rp_commit_group_give_up("a change has overtaken a postponed one");
			}
		}
	}
}

void
rp_commit_group_write(RpCommit *commit, RpChangeSet *set, bool skips, RpCommitGroupHook hook)
{
	Writing w = {commit, set, .skips = skips, .hook = hook};
	const RpSetTransaction *first = &set->transactions[0];
	uint64 relations_used = rp_relations_used_by_code;

	rp_commit_begin(commit, &rp_apply_origins[first->slot]);
	commit->origin->slot = first->slot;
	commit->grouped = true;
	rp_commit_start(commit, &first->begin);
	tables_lock(set, w.maps);
	pass_write(&w, false);
	if (!rp_apply_may(&commit->txn)->has_worker_state)
	{
		pass_write(&w, true);
		order_check(&w);
	}
	rp_applying->change = 0;
	rp_apply_close_relations(&commit->txn);
	if (skips && rp_relations_used_by_code != relations_used)
		rp_apply_require_alone(&commit->txn);
}

void
rp_commit_group_commit(RpCommit *commit, const RpChangeSet *set)
{
	RpApplyTransaction *txn = &commit->txn;

	for (const RpSetChange *change = set->first; change != NULL; change = change->next)
	{
		RpRelationMap *map;

		if (!set->tables[change->table].has_marks)
			continue;
		if ((map = rp_simple_map(set, change->table)) == NULL)
			rp_commit_group_give_up("a table has changed");
		/* a mark is a message of its own origin */
		txn->slot_version = rp_set_version(&set->transactions[change->transaction]);
		txn->version = rp_version_of(txn->node, &txn->slot_version);
		txn->deps = set->transactions[change->transaction].deps;
		/* the snapshot of the commit group may be older than the commit of the previous one */
		PushActiveSnapshot(GetTransactionSnapshot());
		rp_apply_change(txn, map, change->tag, change->old_values, change->new_values);
		PopActiveSnapshot();
	}
	rp_apply_close_relations(txn);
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
