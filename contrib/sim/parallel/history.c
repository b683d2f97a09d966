/*
 * history.c
 *	  Transactions, their versions, and the other nodes, which write and exchange them.
 */
#include "history.h"

World w;
Plant plant;
Totals totals;

/* Let another node write a transaction. */
void
origin_write(int origin)
{
	Txn txn = {.origin = origin, .nchanges = 1 + any(MAX_CHANGES)};

	if (w.seen[origin][origin] == MAX_SEQ)
		return;
	for (int i = 0; i < txn.nchanges; i++)
	{
		int key = i > 0 && any(3) == 0 ? txn.changes[i - 1].key : any(w.nkeys);

		txn.changes[i] = change_invent(key, &w.rows[origin][key]);
		w.rows[origin][key] = txn.changes[i].row;
	}
	txn_append(&txn);
}

/* Let another node apply what it can of the transactions of from. */
void
origin_learn(int origin, int from)
{
	while (w.seen[origin][from] < (from == LOCAL ? w.decoded : w.seen[from][from]))
	{
		const Txn *txn = &w.log[from][w.seen[origin][from] + 1];

		if (!txn_is_ready(txn, w.seen[origin]))
			return;
		for (const Change *c = txn->changes; c < txn->changes + txn->nchanges; c++)
			if (!txn_is_greater(w.rows[origin][c->key].writer, txn))
				w.rows[origin][c->key] = c->row;
		floor_raise(origin, txn);
		w.seen[origin][from]++;
	}
}

/* Return a random change of a row. */
Change
change_invent(int key, const Row *old)
{
	Change c = {.key = key, .op = P2P_OP_DELETE};

	if (old->exists && any(w.delete_every) == 0)
		return c;
	c.op = old->exists ? P2P_OP_UPDATE : P2P_OP_INSERT;
	c.toast_unchanged = old->exists && any(3) == 0;
	c.row = (Row) {.exists = true, .value = ++w.now};
	c.row.toast = c.toast_unchanged ? old->toast : w.now;
	if (TABLE_OF(key) == UNIQUE_TABLE)
		c.row.unique = old->exists && any(2) ? old->unique : any(2 * w.nkeys);
	if (TABLE_OF(key) == COUNTER_TABLE)
	{
		/* sometimes a write that is not replicated has changed the counter */
		c.old_count = old->exists && any(8) == 0 ? any(2) : old->count;
		c.row.count = any(2);
	}
	return c;
}

/* Commit a transaction at its origin, with a clock that is often wrong. Return it in the log. */
const Txn *
txn_append(const Txn *draft)
{
	int origin = draft->origin;
	int seq = w.seen[origin][origin] + 1;
	Txn *txn = &w.log[origin][seq];

	*txn = *draft;
	txn->seq = seq;
	for (int o = 0; o < ORIGINS; o++)
	{
		P2pOrigin id = {.id.bytes = {(uint8_t) (o + 1)}, .epoch = 1};

		txn->seen[o] = w.seen[origin][o];
		p2p_vector_set(&txn->deps, &id, (uint64_t) txn->seen[o]);
		if (o == origin)
			txn->version.dot = (P2pDot) {id, (uint64_t) seq};
	}
	txn->version.stamp = p2p_stamp_next(w.now + any(w.skew) * origin + any(100),
										txn[-1].version.stamp, w.floor[origin]);
	for (Change *c = txn->changes; c < txn->changes + txn->nchanges; c++)
	{
		c->row.writer = c->row.xmin = txn;
		w.rows[origin][c->key] = c->row;
	}
	w.seen[origin][origin] = seq;
	return txn;
}

/* Return whether a vector covers the past of a transaction. */
bool
txn_is_ready(const Txn *txn, const int *vector)
{
	for (int o = 0; o < ORIGINS; o++)
		if (txn->seen[o] > vector[o])
			return false;
	return true;
}

/* Return whether a has a greater version than b. NULL is ancient. */
bool
txn_is_greater(const Txn *a, const Txn *b)
{
	return a != NULL && (b == NULL || p2p_version_compare(&a->version, &b->version) > 0);
}

/* Return the transaction with the greater version. */
const Txn *
txn_greater(const Txn *a, const Txn *b)
{
	return txn_is_greater(a, b) ? a : b;
}

/* Return whether other is ancient, in the past of txn, or the same. */
bool
txn_has_seen(const Txn *txn, const Txn *other)
{
	return other == NULL || p2p_in_past(&other->version.dot, &txn->version.dot, &txn->deps);
}

/* Raise the floor of a node to the stamp of a transaction. */
void
floor_raise(int origin, const Txn *txn)
{
	if (w.floor[origin] < txn->version.stamp)
		w.floor[origin] = txn->version.stamp;
}

/* Enter the deletes of consecutive transactions into an index. */
void
tombstones_enter(Tombstones index, const Txn *first, const Txn *last)
{
	for (const Txn *txn = first; txn <= last; txn++)
		for (const Change *c = txn->changes; c < txn->changes + txn->nchanges; c++)
			if (c->op == P2P_OP_DELETE && txn_is_greater(txn, index[c->key]))
				index[c->key] = txn;
}

/* Add the version of a transaction to a key set. */
void
versions_add(KeySets sets, const Txn *txn, int key)
{
	sets[key][txn->origin] |= BIT(txn->seq);
}

/* Add all versions of consecutive transactions. */
void
versions_enter(KeySets sets, const Txn *first, const Txn *last)
{
	for (const Txn *txn = first; txn <= last; txn++)
		for (int i = 0; i < txn->nchanges; i++)
			versions_add(sets, txn, txn->changes[i].key);
}

/* Wait for capture, and enter all local deletes and versions into the indexes of the apply worker.
 */
void
tombstones_complete(void)
{
	tombstones_enter(w.tombstones, &w.log[LOCAL][w.decoded + 1],
					 &w.log[LOCAL][w.seen[LOCAL][LOCAL]]);
	versions_enter(w.versions, &w.log[LOCAL][w.decoded + 1], &w.log[LOCAL][w.seen[LOCAL][LOCAL]]);
	w.decoded = w.seen[LOCAL][LOCAL];
}

/* Return whether a change wins by the full rules, and set its conflict. */
bool
item_resolve(Item *item, const Row *row, const Txn *tombstone)
{
	P2pKeyState here = {.row_exists = row->exists};
	P2pDecision decision;

	if (row->exists && row->writer != NULL)
		here.row = row->writer->version;
	if (tombstone != NULL)
		here.tombstone = tombstone->version;
	decision = p2p_resolve(item->change->op, &item->txn->version, &item->txn->deps, &here);
	item->conflict = (Conflict) {.kind = decision.conflict};
	if (decision.conflict != P2P_NO_CONFLICT)
		item->conflict.with = row->exists ? row->writer : tombstone;
	return decision.incoming_wins;
}
