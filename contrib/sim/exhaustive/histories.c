/*
 * histories.c
 *	  Makes all small histories of a setting, and plays them.
 *
 * A history has up to 6 transactions of up to three nodes. Each is an operation of a kind below,
 * with every past that is possible: any set that includes the past of everything in it, and the
 * earlier transactions of the same origin. Transactions are numbered in the order of their
 * versions. This order extends causality. The clocks can be as wrong as necessary, so every
 * possible order of stamps occurs. The values of a transaction follow from the rows that its origin
 * has by the rules.
 *
 *	  insert, update (of two kinds if there is a merged column: counters add or are set to 0, max
 *	  and min increase or decrease; for by_column, one for each column; for by_statement, also
 *	  those that read a column, and two in one transaction), delete, truncate, key update, delete
 *	  and insert in one transaction, handler change
 *
 * Some cases are left out because they would repeat others:
 *
 *	  nodes		They differ only by number, so they are numbered in the order of their first
 *				transaction. All nodes that write nothing are equal.
 *	  keys		The same applies. Also, a node treats each key separately, except for second unique
 *				keys. So the effect of a history with two keys on one of them is that of the history
 *				without the operations on the other key (half a key update is a delete or an
 *				insert). Therefore histories of more than 3 operations have one key.
 *
 * Some cases are left out although they would be different: with more than 4 operations unique
 * columns are never NULL, everything stable is forgotten at once, and restarts happen only where
 * they lose something in memory (node.c).
 */
#include "histories.h"

#include <stdio.h>
#include <string.h>

#include "p2p_stamp.h"
#include "p2p_vector.h"

#include "node.h"
#include "plants.h"
#include "rules.h"
#include "settings.h"

static bool histories_extend(History *history, int n, int nodes, int keys);
static void version_give(History *history, int i);
static bool histories_try_operations(History *history, int n, int nodes, int keys);
static bool histories_try_pairs(History *history, int n, int nodes);
static bool histories_continue(History *history, int n, int nodes, int keys);
static bool history_play(const History *history, int nodes);
static void history_print(const History *history);

bool
histories_try(History *history)
{
	/* if keys are ordered, all are known from the start */
	return histories_extend(history, 0, 0, is_both() ? n_keys : 0);
}

/* Try every origin and past for transaction n, and continue. */
static bool
histories_extend(History *history, int n, int nodes, int keys)
{
	Txn *t = &history->txns[n];

	if (n == history->n)
		return history_play(history, nodes);
	for (int origin = 0; origin <= nodes && origin < MAX_NODES; origin++)
		for (unsigned past = 0; past < 1u << n; past++)
		{
			bool closed = true;

			for (int i = 0; i < n; i++)
			{
				if (in(past, i))
					closed &= (history->txns[i].past & ~past) == 0;
				else
					closed &= history->txns[i].origin != origin;
			}
			if (!closed)
				continue;
			t->origin = (uint8_t) origin;
			t->past = past;
			version_give(history, n);
			if (!histories_try_operations(history, n, origin == nodes ? nodes + 1 : nodes, keys))
				return false;
		}
	return true;
}

static P2pOrigin
origin_make(int node)
{
	P2pOrigin origin = {.epoch = 1};

	origin.id.bytes[0] = (uint8_t) ('a' + node);
	return origin;
}

/* Give transaction i its version: greater than all before it, with a suitable clock. */
static void
version_give(History *history, int i)
{
	Txn *t = &history->txns[i];
	P2pStamp previous = 0;
	P2pStamp floor = 0;
	P2pStamp clock = i == 0 ? 0 : history->txns[i - 1].version.stamp + 1;
	uint64_t seq = 1;

	p2p_vector_clear(&t->deps);
	for (int j = 0; j < i; j++)
	{
		const P2pVersion *seen = &history->txns[j].version;

		if (!in(t->past, j))
			continue;
		(void) p2p_vector_raise(&t->deps, &seen->dot.origin, seen->dot.seq);
		if (history->txns[j].origin == t->origin)
		{
			previous = seen->stamp;
			seq++;
		}
		else
			floor = seen->stamp;
	}
	t->version = (P2pVersion) {.stamp = p2p_stamp_next(clock, previous, floor),
							   .dot = {.origin = origin_make(t->origin), .seq = seq}};
}

/* Append an operation that deletes key. */
static void
txn_append_delete(Txn *t, int key)
{
	t->ops[t->nops] =
		(Op) {.key = (uint8_t) key, .step = (uint8_t) (2 + t->nops), .op = P2P_OP_DELETE};
	t->nops++;
}

/* Set the values where columns are merged. An insert sets both. */
static void
op_change_column(Op *op, int n, const Row *before, int variant)
{
	/* a = 1; b = 1; b = a + 1; a = a + 1, b = 1 */
	static const uint8_t writes[] = {1, 2, 2, 3};
	static const uint8_t reads[] = {0, 0, 1, 1};
	int bits;

	op->changed = before->image == 0 ? 3 : writes[variant];
	op->reads = reads[variant];
	bits = (in(op->changed, 0) ? COLUMN_BITS(0) : 0) | (in(op->changed, 1) ? COLUMN_BITS(1) : 0);
	op->image = (uint8_t) ((before->image & ~bits) | ((n + 1) * 0x11 & bits));
	if (setting->unique && before->image == 0)
		op->unique[0] = (uint8_t) (1 + variant);
	else if (setting->unique)
		op->unique[0] = (uint8_t) (variant == 0 ? 3 - before->unique[0] : before->unique[0]);
	if (setting->merge == COUNTER)
	{
		op->delta = (int16_t) (1 << n);
		op->column = (int16_t) ((before->image != 0 ? before->column : 0) + op->delta);
	}
}

/*
 * Append an operation that stores a row. `before` is the row that the origin sees. Return false if
 * this variant would repeat another one.
 */
static bool
txn_append_store(Txn *t, int n, int key, const Row *before, int variant)
{
	Op op = {.key = (uint8_t) key,
			 .step = (uint8_t) (2 + t->nops),
			 .op = before->image != 0 ? P2P_OP_UPDATE : P2P_OP_INSERT,
			 .image = (uint8_t) (n + 1)};
	bool extreme =
		setting->merge == MAX || setting->merge == MIN ||
		(setting->nchanges > 0 && setting->changes[0].is_merge && setting->changes[0].to == MAX);

	if (has_columns())
	{
		if (before->image == 0 && variant > 0 && !setting->unique)
			return false;
		op_change_column(&op, n, before, variant);
	}
	else if (is_both())
	{
		bool counts = setting->merge == COUNTER;

		op.unique[0] = (uint8_t) (setting->claim == CLAIM_WHERE ? 1 : 1 + variant);
		op.column = (int16_t) (1 + variant);
		if (counts)
		{
			op.delta = (int16_t) (1 << n);
			op.column = (int16_t) ((before->image != 0 ? before->column : 0) + op.delta);
		}
	}
	else if (extreme)
		op.column = (int16_t) (variant == 0 ? 50 + n : 50 - n);
	else if (rules_may_count())
	{
		op.delta = (int16_t) (1 << n);
		if (variant == 1)
		{
			if (before->image == 0 || before->column == 0)
				return false;
			op.delta = (int16_t) -before->column;
		}
		op.column = (int16_t) ((before->image != 0 ? before->column : 0) + op.delta);
	}
	else if (setting->unique_columns == 1)
		op.unique[0] = (uint8_t) variant;
	else if (setting->unique_columns == 2)
	{
		op.unique[0] = (uint8_t) (1 + variant / 2);
		op.unique[1] = (uint8_t) (1 + variant % 2);
	}
	t->ops[t->nops++] = op;
	return true;
}

/* Return the row that the origin of transaction n sees. */
static Row
row_seen(const History *history, int n, int key)
{
	Row rows[MAX_KEYS];

	if (!setting->unique)
		return rules_row(history, history->txns[n].past, key);
	if (is_both())
		rules_both(history, history->txns[n].past, rows);
	else
		rules_unique(history, history->txns[n].past, rows);
	if (rows[key].displaced)
		rows[key] = (Row) {0};
	return rows[key];
}

/* Begin an operation of a kind without any effect. */
static void
txn_begin(Txn *t, const char *text, int key, int variant)
{
	t->nops = 0;
	t->truncate = false;
	t->change = -1;
	t->text = text;
	t->key = key;
	t->variant = variant;
}

/* Try every operation for transaction n, and continue. */
static bool
histories_try_operations(History *history, int n, int nodes, int keys)
{
	Txn *t = &history->txns[n];
	const Row none = {0};
	int no_null = setting->unique_columns == 1 && history->n > 4;

	for (int key = 0; key <= keys && key < n_keys; key++)
	{
		Row row = row_seen(history, n, key);
		int now = key == keys ? keys + 1 : keys;

		for (int variant = no_null; variant < setting->variants; variant++)
		{
			txn_begin(t, row.image == 0 ? "insert" : "update", key, variant);
			if (txn_append_store(t, n, key, &row, variant) &&
				!histories_continue(history, n, nodes, now))
				return false;
		}
		if (row.image == 0)
			continue;
		if (setting->handler == BY_STATEMENT && !setting->unique)
		{
			Row between;

			txn_begin(t, "update twice", key, 0);
			(void) txn_append_store(t, n, key, &row, 0);
			between = rules_stored(&t->ops[0]);
			(void) txn_append_store(t, n, key, &between, 2);
			if (!histories_continue(history, n, nodes, now))
				return false;
		}
		txn_begin(t, "delete", key, 0);
		txn_append_delete(t, key);
		if (!histories_continue(history, n, nodes, now))
			return false;
		txn_begin(t, "delete and insert", key, 0);
		txn_append_delete(t, key);
		(void) txn_append_store(t, n, key, &none, 0);
		if (!setting->unique && !histories_continue(history, n, nodes, now))
			return false;
		for (int to = 0; to <= now && to < n_keys; to++)
		{
			if (to == key || row_seen(history, n, to).image != 0)
				continue;
			txn_begin(t, "change key of", key, to);
			txn_append_delete(t, key);
			(void) txn_append_store(t, n, to, &none, 0);
			if (is_both())
			{
				t->ops[1].unique[0] = row.unique[0];
				t->ops[1].column = row.column;
				t->ops[1].delta = row.column;
			}
			else if (setting->unique)
				memcpy(t->ops[1].unique, rules_row_op(history, row.writer, key)->unique,
					   sizeof t->ops[1].unique);
			if (!histories_continue(history, n, nodes, to == now ? now + 1 : now))
				return false;
		}
	}
	if (is_both() && n_keys > 1 && !histories_try_pairs(history, n, nodes))
		return false;
	txn_begin(t, "truncate", 0, 0);
	t->truncate = true;
	for (int key = 0; key < n_keys; key++)
	{
		txn_append_delete(t, key);
		t->ops[key].step = 2;
	}
	if (!histories_continue(history, n, nodes, keys))
		return false;
	for (int change = 0; change < setting->nchanges; change++)
	{
		txn_begin(t, "handler", change, 0);
		t->change = change;
		if (!histories_continue(history, n, nodes, keys))
			return false;
	}
	return true;
}

/*
 * Try operations of transaction n on two keys at once, with their values in either order, and
 * continue.
 */
static bool
histories_try_pairs(History *history, int n, int nodes)
{
	Txn *t = &history->txns[n];
	Row rows[] = {row_seen(history, n, 0), row_seen(history, n, 1)};

	for (int variant = 0; variant < 2; variant++)
	{
		txn_begin(t, "write both", 0, variant);
		(void) txn_append_store(t, n, 0, &rows[0], variant);
		(void) txn_append_store(t, n, 1, &rows[1], 1 - variant);
		if (!histories_continue(history, n, nodes, 2))
			return false;
	}
	if (rows[0].image == 0 || rows[1].image == 0)
		return true;
	txn_begin(t, "delete both", 0, 0);
	txn_append_delete(t, 0);
	txn_append_delete(t, 1);
	return histories_continue(history, n, nodes, 2);
}

/*
 * Return whether transaction n would store a unique value that another visible row has. The server
 * would refuse this.
 */
static bool
txn_is_refused(const History *history, int n)
{
	const Txn *t = &history->txns[n];
	Row rows[MAX_KEYS];

	if (!is_both() || t->change >= 0)
		return false;
	for (int key = 0; key < n_keys; key++)
		rows[key] = row_seen(history, n, key);
	for (int o = 0; o < t->nops; o++)
	{
		Row stored = rules_stored(&t->ops[o]);

		for (int key = 0; key < n_keys; key++)
			if (key != t->ops[o].key && rules_rows_conflict(&stored, &rows[key]))
				return true;
		rows[t->ops[o].key] = stored;
	}
	return false;
}

/* Continue after transaction n is complete. */
static bool
histories_continue(History *history, int n, int nodes, int keys)
{
	const char *kind = plant_places[plant].kinds[n];

	if ((kind != NULL && strcmp(history->txns[n].text, kind) != 0) || txn_is_refused(history, n))
		return true;
	return histories_extend(history, n + 1, nodes, keys);
}

/*
 * Return whether the last history is in the part to be tried. Its number is mixed as by splitmix64.
 */
static bool
history_is_in_part(const History *history)
{
	uint64_t mixed = counts.made * 0x9E3779B97F4A7C15ULL;

	if (history->n < longest)
		return true;
	mixed = (mixed ^ (mixed >> 30)) * 0xBF58476D1CE4E5B9ULL;
	mixed = (mixed ^ (mixed >> 27)) * 0x94D049BB133111EBULL;
	return (mixed ^ (mixed >> 31)) % parts == part - 1;
}

/* Play a history at every node. Of the nodes that write nothing, one is enough. */
static bool
history_play(const History *history, int nodes)
{
	static char where[2048];

	counts.made++;
	if (!history_is_in_part(history))
		return true;
	counts.histories++;
	for (int self = 0; self < MAX_NODES && self <= nodes; self++)
	{
		if (node_try_all(history, self, where, sizeof where))
			continue;
		if (plant == NOTHING || verbose)
		{
			printf("%s: node %c is not what the rules say\n", setting->name, 'a' + self);
			history_print(history);
			printf("  at %c: %s\n", 'a' + self, where);
		}
		return false;
	}
	return true;
}

static void
history_print(const History *history)
{
	printf("  before: %s\n", history->old_rows ? "every key has a row" : "no rows");
	for (int i = 0; i < history->n; i++)
	{
		const Txn *t = &history->txns[i];

		printf("  %d: node %c: %s %d/%d, has seen", i, 'a' + t->origin, t->text, t->key,
			   t->variant);
		for (int j = 0; j < i; j++)
			if (in(t->past, j))
				printf(" %d", j);
		printf("%s\n", t->past == 0 ? " nothing" : "");
	}
}
