/*
 * rules.c
 *	  The result of a set of transactions, by definition.
 *
 * This file follows the rules, with explicit sets of "has seen", and uses the position of a
 * transaction in the history as its version. It uses no code of the core, except for the rows of
 * by_statement (statements.c). The order of arrival cannot matter, because it is not known here.
 *
 * The order of versions is (handler epoch, transaction, step). The epoch is the greatest handler
 * change in the past, or -1.
 */
#include "rules.h"

#include <string.h>

#include "settings.h"
#include "statements.h"

/* One version of a key. */
typedef struct Version
{
	int txn;
	const Op *op;
} Version;

/* All versions of a key in a set of transactions, in ascending order. */
typedef struct Versions
{
	int n;
	Version versions[MAX_VERSIONS];
} Versions;

static bool version_is_in_past(const History *history, const Version *a, const Version *b);
static Row old_row_values(int key);
static Versions versions_find(const History *history, unsigned set, int key);
static bool version_is_less(const History *history, const Version *a, const Version *b);
static Versions versions_siblings(const History *history, const Versions *all);
static bool versions_fold(const Versions *siblings, Row *row);
static const Version *column_source(const History *history, const Versions *all,
									const Versions *siblings, int c);
static int merged_column(const History *history, const Versions *all, const Versions *siblings);
static int merged_extreme(const History *history, const Versions *all, const Versions *siblings,
						  Merge merge);
static int merged_count(const History *history, const Versions *all);
static Row unique_winner(const History *history, unsigned set, int key);

/* Return the greatest change of a handler or merge in the past of transaction i, or -1. */
static int
greatest_change(const History *history, int i, bool is_merge)
{
	for (int j = i - 1; j >= 0; j--)
		if (in(history->txns[i].past, j) && history->txns[j].change >= 0 &&
			setting->changes[history->txns[j].change].is_merge == is_merge)
			return j;
	return -1;
}

int
rules_epoch(const History *history, int i)
{
	return greatest_change(history, i, false);
}

Handler
rules_handler_seen(const History *history, int i)
{
	int epoch = rules_epoch(history, i);

	return epoch < 0 ? setting->handler
					 : (Handler) setting->changes[history->txns[epoch].change].to;
}

Merge
rules_merge_seen(const History *history, int i)
{
	int change = greatest_change(history, i, true);

	return change < 0 ? setting->merge : (Merge) setting->changes[history->txns[change].change].to;
}

bool
rules_may_count(void)
{
	for (int i = 0; i < setting->nchanges; i++)
		if (setting->changes[i].is_merge && setting->changes[i].to == COUNTER)
			return true;
	return setting->merge == COUNTER;
}

bool
rules_function(const Row *older, const Row *newer, Row *result)
{
	int mixed = (older->image * 7 + newer->image * 13 + 5) % 31;
	Row row = *newer;

	if (older->image != 0)
		memcpy(row.unique, older->unique, sizeof row.unique);
	row.image = (uint8_t) (100 + mixed);
	if (mixed % 5 == 0 || (older->image == 0 && newer->image == 0))
		row.image = 0;
	else if (mixed % 7 == 1)
		return false;
	*result = row;
	return true;
}

void
rules_column_take(Row *row, int c, const Op *op)
{
	row->image = (uint8_t) ((row->image & ~COLUMN_BITS(c)) | (op->image & COLUMN_BITS(c)));
	if (c == 0)
		row->unique[0] = op->unique[0];
}

bool
rules_violates(const Row *row)
{
	return setting->checked && (row->image / 16 + row->image % 16) % 2 == 1;
}

Row
rules_stored(const Op *op)
{
	return (
		Row) {.image = op->image, .column = op->column, .unique = {op->unique[0], op->unique[1]}};
}

/* The inserts of the third node are upserts. */
static bool
is_initial(const History *history, int txn, const Op *op)
{
	return op->op == P2P_OP_INSERT && rules_handler_seen(history, txn) == BY_STATEMENT &&
		   history->txns[txn].origin != 2;
}

P2pKeyVersion
rules_key_version(const History *history, int txn, const Op *op)
{
	const Txn *t = &history->txns[txn];
	int epoch = rules_epoch(history, txn);

	return (P2pKeyVersion) {.version = t->version,
							.step = op->step,
							.op = op->op,
							.epoch = epoch < 0 ? (P2pVersion) {0} : history->txns[epoch].version,
							.deps = t->deps.entries,
							.ndeps = t->deps.count,
							.is_delta = op->op != P2P_OP_DELETE &&
										rules_merge_seen(history, txn) == COUNTER,
							.has_shape = op->op == P2P_OP_UPDATE &&
										 rules_handler_seen(history, txn) == BY_STATEMENT,
							.is_initial = is_initial(history, txn, op),
							.payload = (void *) (uintptr_t) op};
}

Row
rules_statements(const P2pKeySet *set)
{
	const Op *columns[N_COLUMNS];
	Row whole = rules_stored(statements_choose(set, columns));
	Row row = whole;

	for (int c = 0; c < N_COLUMNS; c++)
		rules_column_take(&row, c, columns[c]);
	return rules_violates(&row) ? whole : row;
}

/* Under by_statement, the winner is or has seen the greatest insert or delete of its epoch. */
static const Version *
winner_of(const History *history, const Versions *all, const Versions *siblings)
{
	const Version *winner = &siblings->versions[siblings->n - 1];
	int epoch = rules_epoch(history, winner->txn);
	const Version *decider = NULL;

	if (rules_handler_seen(history, winner->txn) != BY_STATEMENT)
		return winner;
	for (const Version *version = all->versions; version < all->versions + all->n; version++)
		if (version->op->op != P2P_OP_UPDATE && rules_epoch(history, version->txn) == epoch)
			decider = version;
	while (decider != NULL && winner->op != decider->op &&
		   !version_is_in_past(history, decider, winner))
		winner--;
	return winner;
}

/* Return the row of by_statement for a set that has forgotten nothing. */
static Row
versions_by_statement(const History *history, const Versions *all)
{
	P2pKeyVersion room[MAX_VERSIONS];
	P2pKeySet set = {.versions = room, .capacity = MAX_VERSIONS};

	for (int i = 0; i < all->n; i++)
	{
		P2pKeyVersion version =
			rules_key_version(history, all->versions[i].txn, all->versions[i].op);

		(void) p2p_keyset_add(&set, &version);
	}
	return rules_statements(&set);
}

Row
rules_row(const History *history, unsigned set, int key)
{
	Versions all = versions_find(history, set, key);
	Versions siblings = versions_siblings(history, &all);
	Row row = {0};
	Row folded;
	const Version *winner;

	if (all.n == 0)
		return history->old_rows ? old_row_values(key) : row;
	winner = winner_of(history, &all, &siblings);
	row = rules_stored(winner->op);
	if (rules_handler_seen(history, winner->txn) == CUSTOM && siblings.n > 1 &&
		versions_fold(&siblings, &folded))
		row = folded;
	if (rules_handler_seen(history, winner->txn) == BY_STATEMENT)
		row = versions_by_statement(history, &all);
	if (row.image == 0)
		return (Row) {.writer = (uint8_t) (winner->txn + 1)};
	if (rules_handler_seen(history, winner->txn) == BY_COLUMN)
	{
		folded = row;
		for (int c = 0; c < N_COLUMNS; c++)
			rules_column_take(&folded, c, column_source(history, &all, &siblings, c)->op);
		if (!rules_violates(&folded))
			row = folded;
	}
	if (rules_merge_seen(history, winner->txn) != NO_MERGE ||
		rules_handler_seen(history, winner->txn) != BY_STATEMENT)
		row.column = (int16_t) merged_column(history, &all, &siblings);
	row.writer = (uint8_t) (winner->txn + 1);
	return row;
}

/* Return the row of a key at the start. These rows do not conflict with each other. */
static Row
old_row_values(int key)
{
	Row row = {.image = ANCIENT_IMAGE, .column = ANCIENT_COLUMN};

	if (setting->tracked && setting->unique)
	{
		row.unique[0] = (uint8_t) (setting->claim == CLAIM_WHERE ? 1 : 1 + key);
		if (setting->claim == CLAIM_COLUMN)
			row.column = (int16_t) (1 + key);
		else if (setting->claim == CLAIM_WHERE)
			row.column = key == 0 ? 2 : 1;
	}
	return row;
}

/* Return the versions of a key in ascending order. */
static Versions
versions_find(const History *history, unsigned set, int key)
{
	Versions all = {0};

	for (int i = 0; i < history->n; i++)
	{
		if (!in(set, i))
			continue;
		for (int o = 0; o < history->txns[i].nops; o++)
		{
			Version version = {i, &history->txns[i].ops[o]};
			int place = all.n;

			if (version.op->key != key)
				continue;
			for (; place > 0 && version_is_less(history, &version, &all.versions[place - 1]);
				 place--)
				all.versions[place] = all.versions[place - 1];
			all.versions[place] = version;
			all.n++;
		}
	}
	return all;
}

static bool
version_is_less(const History *history, const Version *a, const Version *b)
{
	int epoch_a = rules_epoch(history, a->txn);
	int epoch_b = rules_epoch(history, b->txn);

	if (epoch_a != epoch_b)
		return epoch_a < epoch_b;
	if (a->txn != b->txn)
		return a->txn < b->txn;
	return a->op->step < b->op->step;
}

static bool
version_is_in_past(const History *history, const Version *a, const Version *b)
{
	if (a->txn == b->txn)
		return a->op->step < b->op->step;
	return in(history->txns[b->txn].past, a->txn);
}

/* Return the versions that are not covered, and of these only the ones with the greatest epoch. */
static Versions
versions_siblings(const History *history, const Versions *all)
{
	Versions uncovered = {0};
	Versions siblings = {0};

	for (int i = 0; i < all->n; i++)
	{
		bool covered = false;

		for (int j = 0; j < all->n; j++)
			covered |= version_is_in_past(history, &all->versions[i], &all->versions[j]);
		if (!covered)
			uncovered.versions[uncovered.n++] = all->versions[i];
	}
	for (int i = 0; i < uncovered.n; i++)
		if (rules_epoch(history, uncovered.versions[i].txn) ==
			rules_epoch(history, uncovered.versions[uncovered.n - 1].txn))
			siblings.versions[siblings.n++] = uncovered.versions[i];
	return siblings;
}

unsigned
rules_siblings(const History *history, unsigned set, int key)
{
	Versions all = versions_find(history, set, key);
	Versions siblings = versions_siblings(history, &all);
	unsigned result = 0;

	for (int i = 0; i < siblings.n; i++)
		result |= 1u << siblings.versions[i].txn;
	return result;
}

/*
 * Call the custom function for the siblings in turn. Return false if it raises an error.
 */
static bool
versions_fold(const Versions *siblings, Row *row)
{
	*row = rules_stored(siblings->versions[0].op);
	for (int i = 1; i < siblings->n; i++)
	{
		Row newer = rules_stored(siblings->versions[i].op);

		if (!rules_function(row, &newer, row))
			return false;
	}
	return true;
}

/* Return whether nothing can discard a change: no delete, no CHECK and no other handler. */
static bool
changes_are_kept(const Versions *all)
{
	for (int i = 0; i < all->n; i++)
		if (all->versions[i].op->op == P2P_OP_DELETE)
			return false;
	return !setting->checked && setting->nchanges == 0;
}

/*
 * Return the version that gives column c under by_column. If changes are kept, that is the latest
 * one that has changed it, as the manual promises. Otherwise it is the greatest sibling with a row
 * that has seen the latest change which another such sibling has not seen.
 */
static const Version *
column_source(const History *history, const Versions *all, const Versions *siblings, int c)
{
	const Version *winner = &siblings->versions[siblings->n - 1];

	for (int i = all->n - 1; i >= 0; i--)
	{
		const Version *change = &all->versions[i];
		const Version *source = NULL;
		bool is_missed = false;

		if (!in(change->op->changed, c) ||
			rules_epoch(history, change->txn) != rules_epoch(history, winner->txn))
			continue;
		if (changes_are_kept(all))
			return change;
		for (int s = 0; s < siblings->n; s++)
		{
			const Version *sibling = &siblings->versions[s];

			if (sibling->op == change->op || version_is_in_past(history, change, sibling))
				source = sibling->op->op == P2P_OP_DELETE ? source : sibling;
			else
				is_missed |= sibling->op->op != P2P_OP_DELETE;
		}
		if (source != NULL && is_missed)
			return source;
	}
	return winner;
}

/* Return the value of the merged column. */
static int
merged_column(const History *history, const Versions *all, const Versions *siblings)
{
	const Version *winner = winner_of(history, all, siblings);

	switch (rules_merge_seen(history, winner->txn))
	{
		case NO_MERGE:
			return winner->op->column;
		case COUNTER:
			return merged_count(history, all);
		case MAX:
			return merged_extreme(history, all, siblings, MAX);
		case MIN:
			return merged_extreme(history, all, siblings, MIN);
	}
	return 0;
}

/*
 * Return whether a version is an update of by_statement that has seen neither the greatest delete
 * of its epoch nor any insert since.
 */
static bool
updates_deleted_row(const History *history, const Versions *all, const Version *update)
{
	int epoch = rules_epoch(history, update->txn);

	if (update->op->op != P2P_OP_UPDATE || rules_handler_seen(history, update->txn) != BY_STATEMENT)
		return false;
	for (const Version *other = all->versions + all->n; other-- > all->versions;)
	{
		if (other->op->op != P2P_OP_UPDATE && rules_epoch(history, other->txn) == epoch &&
			version_is_in_past(history, other, update))
			return false;
		if (other->op->op == P2P_OP_DELETE)
			return rules_epoch(history, other->txn) == epoch;
	}
	return false;
}

/* Return the greatest or least value of the siblings whose row is not deleted. */
static int
merged_extreme(const History *history, const Versions *all, const Versions *siblings, Merge merge)
{
	bool any = false;
	int best = 0;

	for (int i = 0; i < siblings->n; i++)
	{
		const Op *op = siblings->versions[i].op;

		if (op->op == P2P_OP_DELETE || updates_deleted_row(history, all, &siblings->versions[i]))
			continue;
		if (!any || (merge == MAX ? op->column > best : op->column < best))
			best = op->column;
		any = true;
	}
	return best;
}

/* Return whether version i is an initial insert that a greater, concurrent one repeats. */
static bool
is_repeated(const History *history, const Versions *all, int i)
{
	const Version *insert = &all->versions[i];

	for (const Version *later = insert + 1; later < all->versions + all->n; later++)
		if (is_initial(history, insert->txn, insert->op) &&
			is_initial(history, later->txn, later->op) &&
			rules_merge_seen(history, later->txn) == COUNTER &&
			rules_epoch(history, later->txn) == rules_epoch(history, insert->txn) &&
			!version_is_in_past(history, insert, later))
			return true;
	return false;
}

/*
 * Return the sum of a counter: the value at the greatest delete or absolute value, and all deltas
 * above it.
 */
static int
merged_count(const History *history, const Versions *all)
{
	int value = history->old_rows ? ANCIENT_COLUMN : 0;

	for (int i = 0; i < all->n; i++)
	{
		const Op *op = all->versions[i].op;

		if (op->op == P2P_OP_DELETE)
			value = 0;
		else if (updates_deleted_row(history, all, &all->versions[i]))
			continue;
		else if (rules_merge_seen(history, all->versions[i].txn) != COUNTER)
			value = op->column;
		else if (!is_repeated(history, all, i))
			value += op->delta;
	}
	return value;
}

/* ---- second unique keys ---- */

bool
rules_conflict(const Op *a, const Op *b)
{
	for (int i = 0; i < setting->unique_columns; i++)
		if (a->unique[i] != 0 && a->unique[i] == b->unique[i])
			return true;
	return false;
}

/* Return the old row of a key as an operation. Old rows do not conflict with each other. */
static const Op *
old_row_op(int key)
{
	static const Op old[MAX_KEYS] = {{.unique = {1, 0}}, {.unique = {2, 1}}, {.unique = {0, 2}}};

	return &old[key];
}

const Op *
rules_row_op(const History *history, int writer, int key)
{
	const Op *op = old_row_op(key);

	if (writer > 0)
		for (int o = 0; o < history->txns[writer - 1].nops; o++)
			if (history->txns[writer - 1].ops[o].key == key)
				op = &history->txns[writer - 1].ops[o];
	return op;
}

void
rules_unique(const History *history, unsigned set, Row rows[MAX_KEYS])
{
	unsigned judged = 0;

	for (int key = 0; key < n_keys; key++)
		rows[key] = unique_winner(history, set, key);
	for (int round = 0; round < n_keys; round++)
	{
		int next = -1;

		for (int key = 0; key < n_keys; key++)
			if (!in(judged, key) && (next < 0 || rows[key].writer > rows[next].writer))
				next = key;
		for (int key = 0; key < n_keys; key++)
			if (in(judged, key) && rows[key].image != 0 && !rows[key].displaced &&
				rules_conflict(rules_row_op(history, rows[next].writer, next),
							   rules_row_op(history, rows[key].writer, key)))
				rows[next].displaced = rows[next].image != 0;
		judged |= 1u << next;
	}
}

/* Return the greatest version of a key as a row. */
static Row
unique_winner(const History *history, unsigned set, int key)
{
	Versions all = versions_find(history, set, key);
	Row row = {0};

	if (all.n > 0)
	{
		row.image = all.versions[all.n - 1].op->image;
		row.writer = row.image == 0 ? 0 : (uint8_t) (all.versions[all.n - 1].txn + 1);
	}
	else if (history->old_rows)
		row.image = ANCIENT_IMAGE;
	return row;
}

/* ---- second unique keys of rows that are made from several versions ---- */

int
rules_claim(const Row *row)
{
	switch (setting->claim)
	{
		case CLAIM_UNIQUE:
			return row->unique[0];
		case CLAIM_COLUMN:
			return row->column;
		case CLAIM_WHERE:
			return row->column >= 2 ? row->unique[0] : 0;
	}
	return 0;
}

bool
rules_rows_conflict(const Row *a, const Row *b)
{
	return a->image != 0 && b->image != 0 && rules_claim(a) != 0 &&
		   rules_claim(a) == rules_claim(b);
}

void
rules_both(const History *history, unsigned set, Row rows[MAX_KEYS])
{
	for (int key = 0; key < n_keys; key++)
		rows[key] = rules_row(history, set, key);
	for (int place = history->n; place >= 0; place--)
		for (int key = n_keys - 1; key >= 0; key--)
			for (int other = 0; other < n_keys && rows[key].writer == place; other++)
			{
				bool greater =
					rows[other].writer > place || (rows[other].writer == place && other > key);

				rows[key].displaced |= greater && !rows[other].displaced &&
									   rules_rows_conflict(&rows[key], &rows[other]);
			}
}
