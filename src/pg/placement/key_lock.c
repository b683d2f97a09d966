/*
 * key_lock.c
 *	  Locks a key in a shell, and makes sure that the shell has the newest row of that key.
 *
 * The order of these steps keeps clients of this node from losing each other's updates:
 *
 *	  1  Lock the key by storing a base row (overlay.h). This is the row that the scan has returned,
 *		 if any.
 *	  2  Fetch the row again, unless nothing can have changed it since the scan (order.h). If it is
 *		 different, replace the base row.
 *	  3  Wait until this node has applied what the holder has shown. The commit would wait for that,
 *		 too, but by then the transaction holds more locks that can block apply.
 *
 * Two cases would cost a round trip for each of many rows. If other nodes keep writing, step 2
 * fetches the following rows of the scan, too. And a statement that inserts many rows checks their
 * keys in batches, after it has stored them, which has locked them.
 *
 * A change of another node that arrives after step 2 is concurrent. Apply does not wait for the
 * keys of a shell, so the versions do not show that. The holder detects the conflict by comparing
 * the old row (apply/write/key.c).
 */
#include "postgres.h"

#include "access/heapam.h"
#include "access/htup_details.h"
#include "access/xact.h"
#include "miscadmin.h"
#include "storage/bufmgr.h"
#include "storage/lmgr.h"
#include "utils/datum.h"
#include "utils/memutils.h"
#include "utils/rel.h"
#include "utils/snapmgr.h"

#include "placement/fetched.h"
#include "placement/key_lock.h"
#include "placement/overlay.h"
#include "support/monotonic.h"

/* Number of keys that a statement checks one by one, so that errors occur in row order. */
#define KEYS_AT_ONCE 16
/* Maximum number of keys in a batch. */
#define BATCH_KEYS 4096
/* Maximum age at which a prefetched row still counts as fetched after its key was locked. */
#define AHEAD_US 100000

/* The keys of one shell that are still to be checked. */
typedef struct Unchecked
{
	Oid relid;
	CommandId cid; /* of the last statement */
	int nchecked;  /* number of its keys that were checked immediately */
	Oid writer;    /* of the first key */
	int n;
	int room;
	Datum *keys;
	TransactionId *xids;  /* the subtransaction of each key */
	MemoryContext memory; /* holds keys and xids */
} Unchecked;

static List *unchecked = NIL; /* in TopTransactionContext */
static int nunchecked = 0;    /* total number of keys in that list */
static int suspensions = 0;   /* see rp_key_checks_suspend_batches() */

/* Fetch the row of a key: the newest one, or the one that a view shows. */
static HeapTuple
key_fetch(RpShell *shell, const Datum *key, RpView *view)
{
	RpRequest *request = rp_request_make(shell, P2P_FETCH_KEYS, shell->stored);
	HeapTuple row;

	request->view = view;
	(void) rp_request_keys(request, shell->stored, key, 1, &row);
	return row;
}

/*
 * Fetch a row of a scan again. If the locks follow the order of the scan, fetch the next ones,
 * too.
 */
static void
newer_fetch(RpFetched *fetched, uint32 number)
{
	RpShell *shell = fetched->shell;
	uint32 gap = number - (fetched->newer_first + fetched->nnewer);
	uint32 n = gap <= 2 * fetched->nnewer ? Min(2 * fetched->nnewer, BATCH_KEYS) : 1;
	MemoryContext old;
	RpRequest *request;
	Datum *keys;

	if (fetched->newer_memory == NULL)
		fetched->newer_memory = AllocSetContextCreate(GetMemoryChunkContext(fetched),
													  "replp2p newer rows", ALLOCSET_DEFAULT_SIZES);
	fetched->nnewer = 0;
	MemoryContextReset(fetched->newer_memory);
	old = MemoryContextSwitchTo(fetched->newer_memory);
	n = Max(Min(n, fetched->count - number), 1);
	keys = palloc_array(Datum, (size_t) n * (size_t) shell->key.n);
	for (uint32 i = 0; i < n; i++)
		rp_shell_key(shell, rp_fetched_row(fetched, number + i), keys + i * (uint32) shell->key.n);
	request = rp_request_make(shell, P2P_FETCH_KEYS, shell->stored);
	fetched->newer = palloc_array(HeapTuple, n);
	fetched->nnewer =
		(uint32) rp_request_keys(request, shell->stored, keys, (int) n, fetched->newer);
	fetched->newer_first = number;
	fetched->newer_reading = &request->reading;
	MemoryContextSwitchTo(old);
}

/* Step 2: return the newest version of a row whose key is locked; NULL: it is deleted. */
static HeapTuple
newest_find(RpNode *node, RpFetched *fetched, uint32 number, HeapTuple scanned, XLogRecPtr written)
{
	const RpReading *ahead =
		number - fetched->newer_first < fetched->nnewer ? fetched->newer_reading : NULL;

	if (written <= fetched->reading.lsn && !rp_order_is_ahead(node, &fetched->reading))
		return scanned;
	if (ahead == NULL || written > ahead->lsn ||
		(rp_monotonic_us() - ahead->at_us > AHEAD_US && rp_order_is_ahead(node, ahead)))
		newer_fetch(fetched, number);
	Assert(number - fetched->newer_first < fetched->nnewer);
	return fetched->newer[number - fetched->newer_first];
}

/*
 * Lock a key by storing a row that has only the key, then fetch and store the holder's row. Returns
 * that row, or NULL. *base: its ctid in the shell.
 */
static HeapTuple
key_bring(RpOverlay *overlay, Relation rel, const Datum *key, CommandId cid, ItemPointer base)
{
	RpShell *shell = rp_shell(rel);
	Datum *values = palloc_array(Datum, shell->desc->natts);
	bool *nulls = memset(palloc_array(bool, shell->desc->natts), true, (size_t) shell->desc->natts);
	HeapTuple row;

	for (int k = 0; k < shell->key.n; k++)
	{
		values[shell->key.columns[k] - 1] = key[k];
		nulls[shell->key.columns[k] - 1] = false;
	}
	*base = rp_overlay_store(overlay, rel, heap_form_tuple(shell->desc, values, nulls));
	rp_overlay_void(overlay, rel, base, cid);
	row = key_fetch(shell, key, NULL);
	if (row != NULL)
		*base = rp_overlay_store(overlay, rel, row);
	rp_order_await();
	return row;
}

/*
 * If other local transactions have changed the key of a row, return the version with the new key;
 * otherwise NULL. Each transaction has its own chain of versions. A chain begins with the values
 * with which the previous chain ends.
 */
static HeapTuple
moved_find(Relation rel, HeapTuple row, List *updated)
{
	const RpShell *shell = rp_shell(rel);

	for (int i = 0; i < list_length(updated); i++)
	{
		HeapTuple last = list_nth(updated, i);

		if (!rp_rows_are_same(shell->desc, row, last, NULL, 0))
			continue;
		while (!ItemPointerEquals(&last->t_self, &last->t_data->t_ctid))
		{
			if (HeapTupleHeaderIndicatesMovedPartitions(last->t_data))
				ereport(ERROR, errcode(ERRCODE_T_R_SERIALIZATION_FAILURE),
						errmsg("tuple to be locked was already moved to another partition due to "
							   "concurrent update"));
			if ((last = rp_overlay_version(rel, &last->t_data->t_ctid)) == NULL)
				elog(ERROR, "a version that a snapshot needs is missing in a shell");
		}
		if (!rp_rows_are_same(shell->desc, row, last, shell->key.columns, shell->key.n))
			return last;
		row = last;
		updated = list_delete_nth_cell(updated, i);
		i = -1;
	}
	return NULL;
}

/*
 * A row has changed since the scan. Follow it, as the server does, to the key that it has now.
 * *base is the row of the present key; invalid: there is none.
 */
static RpKeyLockResult
row_follow(RpOverlay *overlay, Relation rel, HeapTuple row, RpKeyState *state, Snapshot snapshot,
		   CommandId cid, ItemPointer base)
{
	while ((row = moved_find(rel, row, state->updated)) != NULL)
	{
		Datum key[INDEX_MAX_KEYS];

		rp_shell_key(rp_shell(rel), row, key);
		rp_overlay_lookup(overlay, rel, key, NULL, state);
		if (!state->is_ours)
		{
			(void) key_bring(overlay, rel, key, cid, base);
			rp_overlay_lookup(overlay, rel, key, snapshot, state);
		}
		*base = state->base;
	}
	return ItemPointerIsValid(base) ? RP_KEY_LOCK_CHANGED : RP_KEY_LOCK_GONE;
}

/*
 * Step 1. Returns false if this transaction has already locked the key, or if another one has and
 * the policy is not to wait.
 */
static bool
row_lock(Relation rel, HeapTuple row, const Datum *key, LockWaitPolicy policy, RpKeyState *state)
{
	RpOverlay *overlay = rp_overlay(rel, false);
	BlockNumber hash = policy == LockWaitBlock ? 0 : rp_shell_key_hash(rp_shell(rel), key);
	bool locks;

	/* of two sessions that do not wait, the second one must find the row of the first */
	if (policy != LockWaitBlock)
		LockTuple(rel, &(ItemPointerData) {{0, 0}, (OffsetNumber) (hash % MaxOffsetNumber + 1)},
				  ExclusiveLock);
	memset(state, 0, sizeof(*state));
	if (overlay != NULL || policy != LockWaitBlock)
		rp_overlay_lookup(overlay, rel, key, NULL, state);
	locks = !state->is_ours && (policy == LockWaitBlock || !state->is_busy);
	if (locks)
		state->base = rp_overlay_store(rp_overlay(rel, true), rel, row);
	if (policy != LockWaitBlock)
		UnlockTuple(rel, &(ItemPointerData) {{0, 0}, (OffsetNumber) (hash % MaxOffsetNumber + 1)},
					ExclusiveLock);
	if (!locks && !state->is_ours && policy == LockWaitError)
		ereport(ERROR, errcode(ERRCODE_LOCK_NOT_AVAILABLE),
				errmsg("could not obtain lock on row in relation \"%s\"",
					   RelationGetRelationName(rel)));
	return locks;
}

RpKeyLockResult
rp_key_lock_row(Relation rel, ItemPointer ctid, Snapshot snapshot, CommandId cid,
				LockWaitPolicy policy, ItemPointer base)
{
	uint32 number;
	RpFetched *fetched = rp_fetched_find(ctid, &number);
	RpShell *shell = fetched->shell;
	RpNode *node = rp_shell_node(shell);
	HeapTuple scanned = rp_fetched_row(fetched, number);
	HeapTuple newest;
	Datum key[INDEX_MAX_KEYS];
	RpOverlay *overlay;
	RpKeyState state;
	XLogRecPtr written;
	bool is_new;

	rp_shell_key(shell, scanned, key);
	is_new = row_lock(rel, scanned, key, policy, &state);
	if (!is_new && !state.is_ours)
		return RP_KEY_LOCK_BUSY;
	overlay = rp_overlay(rel, false);
	*base = state.base;
	written = rp_order_key_lsn(node, rp_shell_key_hash(shell, key));
	if (is_new)
		newest = newest_find(node, fetched, number, scanned, written);
	else
		newest = ItemPointerIsValid(base) ? rp_overlay_version(rel, base) : NULL;
	if (newest != scanned || IsolationUsesXactSnapshot())
		rp_overlay_lookup(overlay, rel, key, snapshot, &state);
	if (is_new)
		rp_order_await();
	if (newest == scanned || rp_rows_are_same(shell->desc, scanned, newest, NULL, 0))
		return state.updated != NIL ? RP_KEY_LOCK_CHANGED : RP_KEY_LOCK_SAME;
	if (is_new)
		rp_overlay_void(overlay, rel, base, cid);
	if (newest == NULL)
		ItemPointerSetInvalid(base);
	else if (is_new)
		*base = rp_overlay_store(overlay, rel, newest);
	if (IsolationUsesXactSnapshot())
		return newest != NULL || state.updated != NIL ? RP_KEY_LOCK_CHANGED : RP_KEY_LOCK_GONE;
	return row_follow(overlay, rel, scanned, &state, snapshot, cid, base);
}

static Unchecked *
unchecked_of(Relation rel)
{
	MemoryContext old;
	ListCell *cell;

	foreach(cell, unchecked)
	{
		if (((Unchecked *) lfirst(cell))->relid == RelationGetRelid(rel))
			return lfirst(cell);
	}
	old = MemoryContextSwitchTo(TopTransactionContext);
	unchecked = lcons(palloc0_object(Unchecked), unchecked);
	((Unchecked *) linitial(unchecked))->relid = RelationGetRelid(rel);
	MemoryContextSwitchTo(old);
	return linitial(unchecked);
}

static void
slot_key(const RpShell *shell, TupleTableSlot *row, Datum *key)
{
	slot_getallattrs(row);
	for (int k = 0; k < shell->key.n; k++)
		key[k] = row->tts_values[shell->key.columns[k] - 1];
}

bool
rp_key_lock_new(Relation rel, TupleTableSlot *row, CommandId cid, bool on_conflict)
{
	RpShell *shell = rp_shell(rel);
	RpOverlay *overlay = rp_overlay(rel, true);
	Unchecked *keys = unchecked_of(rel);
	Datum key[INDEX_MAX_KEYS];
	RpKeyState state;
	ItemPointerData base;
	HeapTuple found;

	slot_key(shell, row, key);
	rp_order_write_note(rp_shell_node(shell), shell->relid, rp_shell_key_hash(shell, key));
	if (rp_overlay_is_whole_table(overlay))
		return true;
	keys->nchecked = keys->cid == cid ? keys->nchecked : 0;
	keys->cid = cid;
	if (!on_conflict && suspensions == 0 && keys->nchecked >= KEYS_AT_ONCE)
		return false;
	keys->nchecked++;
	rp_overlay_lookup(overlay, rel, key, NULL, &state);
	if (state.is_ours)
		return true;
	found = key_bring(overlay, rel, key, cid, &base);
	if (found != NULL && on_conflict && IsolationUsesXactSnapshot() &&
		!rp_rows_are_same(shell->desc, found, key_fetch(shell, key, rp_view_of(NULL, true)), NULL,
						  0))
		ereport(ERROR, errcode(ERRCODE_T_R_SERIALIZATION_FAILURE),
				errmsg("could not serialize access due to concurrent update"));
	return true;
}

/*
 * Forget the keys of subtransactions that were rolled back, which are the last ones. The rollback
 * has released their lock on the table, so its key may have other columns now.
 */
static void
aborted_keys_forget(Unchecked *keys)
{
	Assert(keys->n <= nunchecked);
	while (keys->n > 0 && !TransactionIdIsCurrentTransactionId(keys->xids[keys->n - 1]))
	{
		keys->n--;
		nunchecked--;
	}
	if (keys->n == 0)
		keys->room = 0;
}

void
rp_key_check_later(Relation rel, TupleTableSlot *row)
{
	RpShell *shell = rp_shell(rel);
	Unchecked *keys = unchecked_of(rel);
	size_t key_size = sizeof(Datum) * (size_t) shell->key.n;
	MemoryContext old;
	Datum *key;

	aborted_keys_forget(keys);
	if (keys->n == 0)
		keys->writer = GetUserId();
	if (keys->memory == NULL)
		keys->memory =
			AllocSetContextCreate(TopTransactionContext, "replp2p keys", ALLOCSET_DEFAULT_SIZES);
	old = MemoryContextSwitchTo(keys->memory);
	if (keys->n == keys->room)
	{
		keys->room = Max(2 * keys->room, 64);
		keys->keys = keys->n == 0 ? palloc(key_size * (size_t) keys->room)
								  : repalloc(keys->keys, key_size * (size_t) keys->room);
		keys->xids = keys->n == 0 ? palloc_array(TransactionId, keys->room)
								  : repalloc_array(keys->xids, TransactionId, keys->room);
	}
	Assert(keys->n < keys->room);
	key = keys->keys + keys->n * shell->key.n;
	slot_key(shell, row, key);
	for (int k = 0; k < shell->key.n; k++)
	{
		Form_pg_attribute column = TupleDescAttr(shell->desc, shell->key.columns[k] - 1);

		key[k] = column->attlen == -1 ? PointerGetDatum(PG_DETOAST_DATUM_COPY(key[k]))
									  : datumCopy(key[k], column->attbyval, column->attlen);
	}
	keys->xids[keys->n++] = GetCurrentTransactionId();
	nunchecked++;
	MemoryContextSwitchTo(old);
}

/*
 * Raise a unique violation for an inserted key that also exists on a holder, unless this
 * transaction has a base row for the key.
 */
static void
duplicate_check(Relation rel, Datum *key, Oid writer)
{
	bool nulls[INDEX_MAX_KEYS] = {0};
	RpKeyState state;
	Relation index;
	char *described;

	rp_overlay_lookup(rp_overlay(rel, false), rel, key, NULL, &state);
	if (state.was_fetched)
		return;
	index = index_open(rp_shell(rel)->key.index, AccessShareLock);
	/* the server shows the key if the current user may read it */
	described = writer == GetUserId() ? BuildIndexValueDescription(index, key, nulls) : NULL;
	ereport(ERROR, errcode(ERRCODE_UNIQUE_VIOLATION),
			errmsg("duplicate key value violates unique constraint \"%s\"",
				   RelationGetRelationName(index)),
			described != NULL ? errdetail("Key %s already exists.", described) : 0,
			errtableconstraint(rel, RelationGetRelationName(index)));
}

/* Check the keys of one shell. They remain listed after an ERROR, because it may be caught. */
static void
keys_check(Unchecked *keys)
{
	MemoryContext old = MemoryContextSwitchTo(keys->memory);
	HeapTuple *found = palloc_array(HeapTuple, keys->n);
	Relation rel = table_open(keys->relid, NoLock);
	RpShell *shell = rp_shell(rel);

	for (int first = 0, n; first < keys->n; first += n)
	{
		n = rp_request_keys(rp_request_make(shell, P2P_FETCH_KEYS, NIL), NIL,
							keys->keys + first * shell->key.n, keys->n - first, found + first);
		for (int i = first; i < first + n; i++)
		{
			if (found[i] != NULL)
				duplicate_check(rel, keys->keys + i * shell->key.n, keys->writer);
		}
	}
	table_close(rel, NoLock);
	MemoryContextSwitchTo(old);
	MemoryContextReset(keys->memory);
	nunchecked -= keys->n;
	keys->n = keys->room = 0;
}

void
rp_key_checks_run(bool all)
{
	ListCell *cell;

	if (nunchecked == 0 || (!all && nunchecked < BATCH_KEYS))
		return;
	foreach(cell, unchecked)
	{
		Unchecked *keys = lfirst(cell);

		aborted_keys_forget(keys);
		if (keys->n > 0)
			keys_check(keys);
	}
	rp_order_await();
}

static void
suspension_end(void *arg)
{
	suspensions--;
}

void
rp_key_checks_suspend_batches(void)
{
	MemoryContextCallback *end = palloc0_object(MemoryContextCallback);

	end->func = suspension_end;
	MemoryContextRegisterResetCallback(CurrentMemoryContext, end);
	suspensions++;
}

void
rp_key_checks_forget(void)
{
	unchecked = NIL;
	nunchecked = 0;
}
