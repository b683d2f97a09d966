/*
 * recall.c
 *	  Finds the versions of a key that the handler by_statement needs.
 *
 * core/p2p_statements.h says which versions a set may lack. This file follows that rule backwards
 * from a new version V. The set needs
 *
 *	  1  the versions that V has not seen. The other heads are among them.
 *	  2  the versions that one of these has not seen. With the first, they make up the sides.
 *	  3  the versions that one of those has not seen. They may have lost on one side only.
 *
 * So each round moves a cut back through the logs, and most conflicts end after the second one.
 * membership/stability.c delays stability so that the logs have all these versions.
 *
 * A hot row can have any number of versions after the cut. The set gets only a few of each chain.
 */
#include "postgres.h"

#include "node/progress/progress.h"
#include "support/wait.h"
#include "versions/key_index.h"
#include "versions/recall.h"
#include "wal/barrier.h"

#define ROUNDS 3

/* The part of one member's log that is needed. */
typedef struct Window
{
	uint64 stable_seq;
	uint64 cut_seq; /* the window begins after it */
	uint64 last_seq;
	uint32 last_step;
	List *chains;   /* of the key */
	bool has_moved; /* since the chains were looked up */
} Window;

/* The versions of a chain that are in a window. */
typedef struct Span
{
	uint32 from;
	uint32 to;
} Span;

typedef struct Recall
{
	RpNode *node;
	int nslots;
	const RpRecallKey *key;
	Window *windows; /* by slot */
	P2pKeySet set;
} Recall;

static Recall recall_begin(const RpApplyTransaction *txn, const RpRecallKey *key);
static void cut_move(Window *window, uint64 seq);
static bool chains_find(Recall *recall);
static const RpLoggedVersion *window_end(const Window *window, bool wants_last);
static void cuts_lower(Recall *recall);
static void versions_select(Recall *recall);
static void version_take(Recall *recall, int slot, const RpChain *chain, uint32 i);
static Span span_of(const RpChain *chain, const Window *window);
static uint32 count_up_to(const RpChain *chain, uint64 seq, uint32 step);
static uint64 seq_seen(const Recall *recall, const RpLoggedTransaction *by, int slot);

P2pKeySet
rp_recall(const RpApplyTransaction *txn, const RpRecallKey *key, const RpSlotVersion *start)
{
	Recall recall = recall_begin(txn, key);

	cut_move(&recall.windows[start->slot], start->seq - 1);
	for (int round = 0; chains_find(&recall) && round < ROUNDS; round++)
		cuts_lower(&recall);
	versions_select(&recall);
	return rp_recalled_find(&recall.set, start) != NULL ? recall.set : (P2pKeySet) {0};
}

const P2pKeyVersion *
rp_recalled_find(const P2pKeySet *set, const RpSlotVersion *version)
{
	for (uint32 i = set->count; i-- > 0;)
	{
		const RpRecalled *recalled = set->versions[i].payload;

		if (recalled->version.slot == version->slot && recalled->version.seq == version->seq)
			return &set->versions[i];
	}
	return NULL;
}

/*
 * A greater decider has not been seen by txn. If the logs lack the row's version, as for a row that
 * has moved to another partition, that version counts as the decider.
 */
bool
rp_recall_overrules(const RpApplyTransaction *txn, const RpRecallKey *key)
{
	Recall recall;
	const P2pKeyVersion *decider;

	if (rp_slot_version_compare(&key->row, &txn->slot_version) <= 0)
		return false;
	recall = recall_begin(txn, key);
	for (int slot = 0; slot < recall.nslots; slot++)
	{
		if (slot != txn->slot_version.slot)
			cut_move(&recall.windows[slot],
					 p2p_vector_get(txn->deps, &txn->node->members[slot].origin));
	}
	(void) chains_find(&recall);
	versions_select(&recall);
	decider = p2p_keyset_decider(&recall.set);
	return rp_recalled_find(&recall.set, &key->row) == NULL ||
		   (decider != NULL && p2p_version_compare(&decider->version, &txn->version) > 0);
}

bool
rp_recall_has_written(const RpSlotVersion *writer, const RpRecallKey *key)
{
	Window window = {.cut_seq = writer->seq - 1,
					 .last_seq = writer->seq,
					 .last_step = PG_UINT32_MAX};

	rp_key_versions_begin();
	window.chains =
		rp_key_versions(writer->slot, window.cut_seq, window.last_seq, key->relid, key->hash);
	return window_end(&window, false) != NULL;
}

/* A row is visible a moment before its writer is published as applied. */
static void
writer_await(const RpApplyTransaction *txn, const RpSlotVersion *writer)
{
	if (writer->slot == RP_SELF &&
		rp_origin_progress(txn->node, RP_SELF).captured_seq < writer->seq)
		rp_barrier(txn->node, 0);
	if (rp_apply_may(txn)->has_worker_state || writer->slot == RP_SELF ||
		writer->slot == txn->slot_version.slot)
		return;
	while (rp_origin_progress(txn->node, writer->slot).applied_seq < writer->seq)
		ConditionVariableSleep(&txn->node->progress->applied_cv,
							   rp_wait_event(RP_WAIT_COMMIT_ORDER));
	ConditionVariableCancelSleep();
}

/* Begin with empty windows at the end of what is applied. */
static Recall
recall_begin(const RpApplyTransaction *txn, const RpRecallKey *key)
{
	RpNode *node = txn->node;
	Recall recall = {node, node->nmembers, key, palloc0_array(Window, node->nmembers)};
	Window *own = &recall.windows[txn->slot_version.slot];

	rp_key_versions_begin();
	writer_await(txn, &key->row);
	LWLockAcquire(&node->progress->lock, LW_SHARED);
	for (int slot = 0; slot < recall.nslots; slot++)
	{
		const RpOriginProgress *progress = &node->progress->origins[slot];

		recall.windows[slot].last_seq =
			slot == RP_SELF ? progress->captured_seq : progress->applied_seq;
		recall.windows[slot].stable_seq =
			node->members[slot].is_done ? PG_UINT64_MAX : rp_droppable_seq(node, slot);
	}
	LWLockRelease(&node->progress->lock);
	for (int i = 0; txn->commit_group != NULL && i < txn->commit_group->n; i++)
	{
		const RpSlotVersion *grouped = &txn->commit_group->transactions[i].version;

		recall.windows[grouped->slot].last_seq =
			Max(recall.windows[grouped->slot].last_seq, grouped->seq);
	}
	for (int slot = 0; slot < recall.nslots; slot++)
		recall.windows[slot].last_step = PG_UINT32_MAX;
	/* a displaced row comes back in the name of a transaction that is applied already */
	if (txn->deps != NULL)
	{
		own->last_seq = txn->slot_version.seq;
		own->last_step = txn->step;
	}
	for (int slot = 0; slot < recall.nslots; slot++)
		recall.windows[slot].cut_seq = recall.windows[slot].last_seq;
	return recall;
}

/* Let a window begin after seq, unless it begins earlier. */
static void
cut_move(Window *window, uint64 seq)
{
	seq = Max(seq, window->stable_seq);
	window->has_moved |= seq < window->cut_seq;
	window->cut_seq = Min(window->cut_seq, seq);
}

/* Look up the chains of each window that has grown. Return whether there was one. */
static bool
chains_find(Recall *recall)
{
	bool any = false;

	for (int slot = 0; slot < recall->nslots; slot++)
	{
		Window *window = &recall->windows[slot];

		if (!window->has_moved)
			continue;
		Assert(window->stable_seq <= window->cut_seq && window->cut_seq < window->last_seq);
		window->chains = rp_key_versions(slot, window->cut_seq, window->last_seq,
										 recall->key->relid, recall->key->hash);
		window->has_moved = false;
		any = true;
	}
	return any;
}

static bool
precedes(const RpLoggedVersion *a, const RpLoggedVersion *b)
{
	return a->transaction->seq != b->transaction->seq ? a->transaction->seq < b->transaction->seq
													  : a->step < b->step;
}

/* Return the first or the last version in a window, or NULL. */
static const RpLoggedVersion *
window_end(const Window *window, bool wants_last)
{
	const RpLoggedVersion *found = NULL;
	const ListCell *cell;

	foreach(cell, window->chains)
	{
		const RpChain *chain = lfirst(cell);
		Span span = span_of(chain, window);
		const RpLoggedVersion *end;

		if (span.from >= span.to)
			continue;
		end = &chain->versions[wants_last ? span.to - 1 : span.from];
		if (found == NULL || precedes(found, end) == wants_last)
			found = end;
	}
	return found;
}

/* Add what any version in the windows has not seen. The first one of an origin has seen least. */
static void
cuts_lower(Recall *recall)
{
	const RpLoggedVersion *firsts[RP_MAX_MEMBERS];

	for (int slot = 0; slot < recall->nslots; slot++)
		firsts[slot] = window_end(&recall->windows[slot], false);
	for (int by = 0; by < recall->nslots; by++)
	{
		for (int slot = 0; firsts[by] != NULL && slot < recall->nslots; slot++)
		{
			if (slot != by)
				cut_move(&recall->windows[slot], seq_seen(recall, firsts[by]->transaction, slot));
		}
	}
}

/* Take the ends of a chain, and the two versions at each place up to which a head has seen it. */
static void
chain_select(Recall *recall, int slot, const RpChain *chain, const RpLoggedVersion *const *lasts)
{
	Span span = span_of(chain, &recall->windows[slot]);

	if (span.from >= span.to)
		return;
	version_take(recall, slot, chain, span.from);
	for (int by = 0; span.to - span.from > 2 && by < recall->nslots; by++)
	{
		uint32 seen =
			by == slot || lasts[by] == NULL
				? 0
				: count_up_to(chain, seq_seen(recall, lasts[by]->transaction, slot), PG_UINT32_MAX);

		if (seen <= span.from || seen >= span.to)
			continue;
		version_take(recall, slot, chain, seen - 1);
		version_take(recall, slot, chain, seen);
	}
	if (span.to - span.from > 1)
		version_take(recall, slot, chain, span.to - 1);
}

/* Only the last version of an origin can be a head. */
static void
versions_select(Recall *recall)
{
	const RpLoggedVersion **lasts = palloc0_array(const RpLoggedVersion *, recall->nslots);
	const ListCell *cell;

	for (int slot = 0; slot < recall->nslots; slot++)
		lasts[slot] = window_end(&recall->windows[slot], true);
	for (int slot = 0; slot < recall->nslots; slot++)
	{
		foreach(cell, recall->windows[slot].chains)
			chain_select(recall, slot, lfirst(cell), lasts);
	}
}

static void
version_take(Recall *recall, int slot, const RpChain *chain, uint32 i)
{
	const RpLoggedTransaction *transaction = chain->versions[i].transaction;
	RpRecalled *payload = palloc_object(RpRecalled);
	P2pKeySet *set = &recall->set;

	Assert(i < chain->count && transaction->seq > recall->windows[slot].cut_seq &&
		   transaction->seq <= recall->windows[slot].last_seq);
	*payload = (RpRecalled) {{(uint16) slot, transaction->seq, transaction->stamp}, chain->shape};
	if (set->count == set->capacity)
	{
		set->capacity = Max(2 * set->capacity, 4);
		set->versions = set->count == 0
							? palloc_array(P2pKeyVersion, set->capacity)
							: repalloc_array(set->versions, P2pKeyVersion, set->capacity);
	}
	(void) p2p_keyset_add(set, &(P2pKeyVersion) {.version =
													 rp_version_of(recall->node, &payload->version),
												 .step = chain->versions[i].step,
												 .op = chain->versions[i].op,
												 .deps = transaction->deps,
												 .ndeps = transaction->ndeps,
												 .has_shape = chain->shape != NULL,
												 .payload = payload});
}

static Span
span_of(const RpChain *chain, const Window *window)
{
	return (Span) {count_up_to(chain, window->cut_seq, PG_UINT32_MAX),
				   count_up_to(chain, window->last_seq, window->last_step)};
}

/* Return how many versions of a chain are not later than a step of a transaction. */
static uint32
count_up_to(const RpChain *chain, uint64 seq, uint32 step)
{
	uint32 low = 0;
	uint32 high = chain->count;

	while (low < high)
	{
		uint32 middle = low + (high - low) / 2;
		const RpLoggedVersion *version = &chain->versions[middle];

		if (version->transaction->seq < seq ||
			(version->transaction->seq == seq && version->step <= step))
			low = middle + 1;
		else
			high = middle;
	}
	return low;
}

static uint64
seq_seen(const Recall *recall, const RpLoggedTransaction *by, int slot)
{
	for (uint32 i = 0; i < by->ndeps; i++)
	{
		if (p2p_origin_equal(&by->deps[i].origin, &recall->node->members[slot].origin))
			return by->deps[i].seq;
	}
	return 0;
}
