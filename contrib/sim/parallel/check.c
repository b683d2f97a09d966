/*
 * check.c
 *	  Compares the node with one process that applies each commit group at the moment of its commit.
 */
#include "check.h"
#include "counter.h"
#include "history.h"

static void serial_apply(Item *item);
static bool rows_agree(const Row *a, const Row *b);

/*
 * Check the commit group of a session, whose rows have just become visible.
 *
 * The apply worker cannot lock a key without a row. If a client writes such a key between the
 * lookup and the commit, this node records the conflict as of the lookup, also without parallel
 * workers. Only the rows are compared then. This exception never applies to a parallel worker.
 */
void
check_group(const Session *s)
{
	bool is_mixed = false;

	for (int t = 0; t < s->group.ntxns; t++)
	{
		const Txn *txn = s->group.txns[t];

		require(txn_is_ready(txn, w.seen[LOCAL]), "a reader sees an effect before its cause");
		w.seen[LOCAL][txn->origin] = txn->seq;
		is_mixed |= txn->origin != s->group.txns[0]->origin;
	}
	totals.mixed += is_mixed;
	totals.large += s->group.is_large;
	for (const Item *item = s->group.items; item < s->group.items + s->group.nitems; item++)
	{
		Item serial = *item;

		serial_apply(&serial);
		if (!(s->overtaken & BIT(item->change->key)))
			require(serial.conflict.kind == item->conflict.kind &&
						serial.conflict.with == item->conflict.with &&
						serial.conflict.in_unique_key == item->conflict.in_unique_key &&
						serial.conflict.in_key_set == item->conflict.in_key_set,
					"one process records other conflicts");
		totals.conflicts += item->conflict.kind != P2P_NO_CONFLICT;
		totals.large_conflicts += s->group.is_large && item->conflict.kind != P2P_NO_CONFLICT;
		totals.skipped += item->skipped;
		totals.postponed += item->postponed;
	}
	for (int key = 0; key < w.nkeys; key++)
		require(rows_agree(&w.rows[LOCAL][key], &w.serial_rows[key]) &&
					w.rows[LOCAL][key].unique == w.serial_rows[key].unique &&
					w.rows[LOCAL][key].count == w.serial_rows[key].count,
				"one process has other rows");
}

/* Check that a local transaction wins over what it has overwritten, and take note of it. */
void
check_local(const Txn *txn)
{
	for (const Change *c = txn->changes; c < txn->changes + txn->nchanges; c++)
	{
		require(!txn_is_greater(w.serial_rows[c->key].writer, txn),
				"the version of a key decreases");
		w.serial_rows[c->key] = c->row;
		w.sessions[APPLY].overtaken |= w.sessions[APPLY].absent & BIT(c->key);
	}
	tombstones_enter(w.serial_tombstones, txn, txn);
	versions_enter(w.serial_versions, txn, txn);
}

/* Check that another node has our rows when it has all transactions. */
void
check_end(void)
{
	tombstones_complete();
	for (int i = 0; i < ORIGINS * ORIGINS * MAX_SEQ; i++)
		origin_learn(1, i % ORIGINS);
	for (int key = 0; key < w.nkeys; key++)
		require(rows_agree(&w.rows[LOCAL][key], &w.rows[1][key]), "the nodes differ");
}

static void
serial_apply(Item *item)
{
	const Change *c = item->change;
	const Row *old = &w.serial_rows[c->key];
	bool wins = item_resolve(item, old, w.serial_tombstones[c->key]);
	Row row = wins ? c->row : *old;

	if (TABLE_OF(c->key) == COUNTER_TABLE)
		row = counter_merge(w.serial_versions, item, old, row);
	for (int key = 0; key < w.nkeys && row.unique != 0; key++)
		if (key != c->key && w.serial_rows[key].unique == row.unique)
		{
			item->conflict.in_unique_key = true;
			row.unique = 0;
		}
	w.serial_rows[c->key] = row;
	if (wins && c->op == P2P_OP_DELETE)
		w.serial_tombstones[c->key] = item->txn;
}

static bool
rows_agree(const Row *a, const Row *b)
{
	return a->exists == b->exists &&
		   (!a->exists || (a->writer == b->writer && a->value == b->value && a->toast == b->toast));
}
