/*
 * node.c
 *	  Every schedule of one node: in which order it receives transactions, when it commits its own,
 *	  when its capture reads these, and when it forgets versions, restarts and checks keys again.
 *
 *	  write		A client commits here, only at the place that its past requires. Its stamp is
 *				greater than everything noted before it in the WAL, but need not be greater than
 *				later notes, however late capture reads it.
 *	  capture	Capture reads and syncs the oldest local transaction that it has not read. From then
 *				on key sets and tombstones contain it.
 *	  act		Apply does everything of a transaction except the commit: it notes the stamp in the
 *				WAL, looks, locks and stores. It waits until capture has read the writer of a row,
 *				and this node's own transactions in the past of the new one.
 *	  commit	Apply commits. Between act and commit, clients can commit what needs none of its
 *				locks.
 *	  forget	The node drops stable versions from key sets, tombstones and version index. A
 *				version is stable if all transactions that have not seen it are here. The model does
 *				this also while a handler change is new, which the server does not. With
 *				by_column, those transactions must be stable themselves. With by_statement, the same
 *				must hold for them in turn.
 *	  restart	Key sets are built from the logs, which have what is not forgotten. What was only in
 *				memory is lost. The machine may have stopped: then the batches that apply has
 *				committed return to the logs from the notes before the commits.
 *	  lose		Once in a history: capture reads the oldest transaction that it has not read, others
 *				pull it at once, and the power fails before the sync. Capture reads the transaction
 *				again and must get the same result.
 *	  follow up	Apply checks a key again that a client has written.
 *
 * A power failure also loses commits that were not flushed. But capture reads only what is flushed,
 * so no other node knows of them, and the node returns to an earlier state.
 *
 * Nodes affect each other only through transactions, whose content the history fixes: their values
 * are what the origin has by the rules. So schedules of different nodes need not be combined. If
 * each node follows the rules in each of its schedules whenever no work is left, then all nodes
 * together do, and the first deviation shows on the node where it happens. What a node can forget
 * depends on the others in one way only: a version can be stable at the earliest when all
 * transactions that have not seen it are here. (Members may have acknowledged it at once.)
 *
 * The search does not continue from a state that it has already reached in another way.
 */
#include "node.h"

#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "p2p_keyset.h"
#include "p2p_vector.h"

#include "both.h"
#include "capture.h"
#include "displaced.h"
#include "key_set.h"
#include "plants.h"
#include "rows.h"
#include "rules.h"
#include "settings.h"
#include "tracked.h"
#include "unique.h"

#define SIGNATURE offsetof(Node, sets)
#define MAX_SEEN 65536 /* states of one node in one history; a power of 2 */
#define MAX_DEPTH 64
#define MAX_WALKS (2 * MAX_KEYS + 2) /* until all displaced rows are in their places */

/*
 * Up to this number of operations each possible set of stable transactions is forgotten separately,
 * and restarts happen at any time. Beyond it, everything stable is forgotten at once, and restarts
 * happen only where they lose something.
 */
#define FINE_OPS 4

#define ALL(history) ((1u << (history)->n) - 1)

/* The search in one history at one node. */
typedef struct Search
{
	const History *history;
	int self;
	unsigned own; /* transactions of this node */
	int depth;
	const char *steps[MAX_DEPTH];
	unsigned arguments[MAX_DEPTH];
} Search;

static struct
{
	uint32_t round;
	uint32_t used;
	uint32_t rounds[MAX_SEEN];
	uint8_t signatures[MAX_SEEN][SIGNATURE];
} seen;

Counts counts;

static bool search_continue(Search *search, Node *node);
static bool try_write(Search *search, const Node *node);
static bool try_capture(Search *search, const Node *node);
static bool try_lose(Search *search, const Node *node);
static bool try_act(Search *search, const Node *node);
static bool try_note(Search *search, const Node *node);
static bool try_commit(Search *search, const Node *node);
static bool try_follow_up(Search *search, const Node *node);
static bool try_forget(Search *search, const Node *node);
static bool try_restart(Search *search, const Node *node);
static bool try_restart_with(Search *search, const Node *node, unsigned left);
static void node_restart(const Search *search, const Node *node, unsigned left, Node *next);
static bool node_is_right(const Search *search, const Node *node);

/* ---- searching ---- */

/* Remember a state. Return false if it was reached before. */
static bool
state_is_new(const Node *node)
{
	const uint8_t *bytes = (const uint8_t *) node;
	uint64_t hash = 14695981039346656037ULL;
	uint32_t place;

	for (size_t i = 0; i < SIGNATURE; i++)
		hash = (hash ^ bytes[i]) * 1099511628211ULL;
	for (place = (uint32_t) (hash >> 20) % MAX_SEEN; seen.rounds[place] == seen.round;
		 place = (place + 1) % MAX_SEEN)
		if (memcmp(seen.signatures[place], bytes, SIGNATURE) == 0)
			return false;
	if (++seen.used >= MAX_SEEN)
	{
		fprintf(stderr, "exhaustive: MAX_SEEN is too small\n");
		_Exit(2);
	}
	seen.rounds[place] = seen.round;
	memcpy(seen.signatures[place], bytes, SIGNATURE);
	return true;
}

bool
node_try_all(const History *history, int self, char *where, size_t size)
{
	Search search = {.history = history, .self = self};
	Node node;
	bool right;

	memset(&node, 0, sizeof node);
	for (int i = 0; i < history->n; i++)
		if (history->txns[i].origin == self)
			search.own |= 1u << i;
	for (int key = 0; key < n_keys; key++)
		if (history->old_rows)
			node.rows[key] = rules_row(history, 0, key);
	seen.round++;
	seen.used = 0;
	right = search_continue(&search, &node);
	where[0] = '\0';
	for (int i = 0; !right && i < search.depth; i++)
	{
		size_t length = strlen(where);

		snprintf(where + length, size - length, "%s%s %u", i > 0 ? ", " : "", search.steps[i],
				 search.arguments[i]);
	}
	return right;
}

/* Take a step. If what follows fails, the name of the step stays on the path. */
static bool
search_step(Search *search, Node *node, const char *name, unsigned argument)
{
	bool right;

	search->steps[search->depth] = name;
	search->arguments[search->depth++] = argument;
	right = search_continue(search, node);
	if (right)
		search->depth--;
	return right;
}

/* Copy a node. Its sets point into the node, so set these pointers again. */
static void
node_copy(Node *to, const Node *from)
{
	memcpy(to, from, offsetof(Node, versions));
	for (int key = 0; key < n_keys; key++)
	{
		to->sets[key].versions = to->versions[key];
		to->sets[key].capacity = MAX_VERSIONS;
		memcpy(to->versions[key], from->versions[key],
			   from->sets[key].count * sizeof to->versions[0][0]);
	}
}

/*
 * Write the covered marks into the state. Two states with the same marks have the same sets,
 * because the versions in a set follow from the rest.
 */
static void
node_note_covered(const History *history, Node *node)
{
	for (int key = 0; key < n_keys; key++)
	{
		node->covered[key] = 0;
		for (uint32_t v = 0; v < node->sets[key].count; v++)
		{
			const Op *op = node->sets[key].versions[v].payload;
			size_t txn = (size_t) ((const char *) op - (const char *) history->txns) / sizeof(Txn);

			if (node->sets[key].versions[v].covered)
				node->covered[key] |= (uint16_t) (1u << (2 * txn + (op->step & 1)));
		}
	}
}

static bool
search_continue(Search *search, Node *node)
{
	node_note_covered(search->history, node);
	if (!state_is_new(node))
		return true;
	counts.states++;
	if (node->forked || node->gone)
		return false;
	if (node->acting == 0)
	{
		if (!node_is_right(search, node))
			return false;
		if (node->applied == ALL(search->history))
			counts.ends++;
	}
	return try_write(search, node) && try_capture(search, node) && try_lose(search, node) &&
		   try_act(search, node) && try_note(search, node) && try_commit(search, node) &&
		   try_follow_up(search, node) && try_forget(search, node) && try_restart(search, node);
}

/* Return the node's own committed transactions that capture has not read. */
static unsigned
search_uncaptured(const Search *search, const Node *node)
{
	return search->own & node->applied & ~(unsigned) node->captured;
}

/* Return the transactions that the sets must contain. */
static unsigned
node_known(const History *history, const Node *node, int self)
{
	unsigned known = node->applied | node->captured;

	for (int i = 0; i < history->n; i++)
		if (history->txns[i].origin == self && !in(node->captured, i))
			known &= ~(1u << i);
	if (node->acting > 0)
		known |= 1u << (node->acting - 1);
	return known & ~(unsigned) node->forgotten;
}

/* ---- clients and capture ---- */

/* Return whether a client here sees the rows that the transaction has seen. */
static bool
rows_are_as_read(const Search *search, const Node *node, int txn)
{
	const History *history = search->history;
	const Txn *t = &history->txns[txn];
	unsigned written = 0;

	if (is_both())
		return both_may_write(history, node, txn);
	if (setting->unique)
		return unique_may_write(history, node, txn);
	for (int o = 0; o < t->nops && !t->truncate; o++)
	{
		const Op *op = &t->ops[o];
		Row row = rules_row(history, t->past, op->key);

		if (in(written, op->key))
			continue;
		written |= 1u << op->key;
		if ((row.image != 0) != (node->rows[op->key].image != 0) ||
			(rules_may_count() && row.column != node->rows[op->key].column))
			return false;
	}
	return true;
}

static bool
try_write(Search *search, const Node *node)
{
	const History *history = search->history;
	unsigned left = search->own & ~(unsigned) node->applied;
	int i = 0;
	const Txn *t;
	Node next;

	if (left == 0)
		return true;
	while (!in(left, i))
		i++;
	t = &history->txns[i];
	if (t->past != node->applied || !stamp_can_be(history, node, i))
		return true;
	if (node->acting > 0 &&
		(t->truncate || t->change >= 0 || history->txns[node->acting - 1].change >= 0))
		return true;
	for (int o = 0; o < t->nops; o++)
		if (in(node->locked, t->ops[o].key))
			return true;
	if (!rows_are_as_read(search, node, i))
		return true;

	node_copy(&next, node);
	next.applied |= (uint8_t) (1u << i);
	if (is_both())
		both_write(history, &next, i);
	else if (setting->unique)
		unique_write(history, &next, i);
	for (int o = 0; o < t->nops && !setting->unique; o++)
	{
		const Op *op = &t->ops[o];
		Row *row = &next.rows[op->key];

		*row = (Row) {0};
		if (op->op != P2P_OP_DELETE)
			*row = (Row) {.image = op->image,
						  .column = op->column,
						  .writer = (uint8_t) (i + 1),
						  .raw = true};
	}
	return search_step(search, &next, "write", (unsigned) i);
}

static bool
try_capture(Search *search, const Node *node)
{
	unsigned left = search_uncaptured(search, node);
	int i = 0;
	Node next;

	if (left == 0)
		return true;
	while (!in(left, i))
		i++;
	if (node->out != i + 1 && !stamp_is_as_before(search->history, node, i))
		return true; /* there is no such history */
	node_copy(&next, node);
	node_capture(search->history, &next, search->self, i);
	return search_step(search, &next, "capture", (unsigned) i);
}

/* Capture reads a transaction, others pull it, and the power fails before the sync. */
static bool
try_lose(Search *search, const Node *node)
{
	unsigned left = search_uncaptured(search, node);
	int i = 0;
	Node lost;
	Node next;

	if (left == 0 || node->acting > 0 || node->out != 0)
		return true;
	while (!in(left, i))
		i++;
	if (!stamp_is_as_before(search->history, node, i))
		return true;
	node_copy(&lost, node);
	lost.out = (uint8_t) (i + 1);
	node_restart(search, &lost, 0, &next);
	return search_step(search, &next, "lose", (unsigned) i);
}

/* ---- apply ---- */

static bool
try_act(Search *search, const Node *node)
{
	const History *history = search->history;

	if (node->acting > 0)
		return true;
	for (int i = 0; i < history->n; i++)
	{
		const Txn *t = &history->txns[i];
		unsigned later = ALL(history) & ~((2u << i) - 1);
		Node next;

		if (in(node->applied | search->own, i) || (t->past & ~(unsigned) node->applied) != 0 ||
			(t->past & search_uncaptured(search, node)) != 0)
			continue;
		/* there is no such history */
		if (plant == PLANT_floor_as_read && (search_uncaptured(search, node) & ~later &
											 ~(node->out == 0 ? 0 : 1u << (node->out - 1))) != 0)
			continue;
		node_copy(&next, node);
		next.acting = (uint8_t) (i + 1);
		if (next.begun <= i && plant != PLANT_no_floor && plant != PLANT_late_floor)
			next.begun = (uint8_t) (i + 1);
		if (is_both())
			both_act(history, &next, search->self, i);
		else if (setting->unique)
			unique_act(history, &next, i);
		else if (setting->tracked)
			tracked_act(history, &next, search->self, i);
		else
			rows_act(history, &next, search->self, i);
		if (!search_step(search, &next, "apply", (unsigned) i))
			return false;
	}
	return true;
}

/* Write the note late (a planted bug). */
static bool
try_note(Search *search, const Node *node)
{
	Node next;

	if (plant != PLANT_late_floor || node->acting == 0 || node->begun >= node->acting)
		return true;
	node_copy(&next, node);
	next.begun = node->acting;
	return search_step(search, &next, "note", node->acting - 1u);
}

static bool
try_commit(Search *search, const Node *node)
{
	Node next;

	if (node->acting == 0)
		return true;
	node_copy(&next, node);
	next.applied |= (uint8_t) (1u << (node->acting - 1));
	if (next.begun < node->acting)
		next.begun = node->acting;
	if (plant != PLANT_no_batch_note)
		next.batch_noted |= (uint8_t) (1u << (node->acting - 1));
	next.acting = 0;
	next.locked = 0;
	next.values_locked = 0;
	return search_step(search, &next, "commit", node->acting - 1u);
}

/* Return whether repeated walks over the displaced rows end, with only follow-ups between them. */
static bool
walks_end(const Search *search, const Node *node)
{
	Node next;

	node_copy(&next, node);
	for (int i = 0; i < MAX_WALKS && displaced_is_to_walk(&next, search->own); i++)
	{
		for (int key = 0; key < n_keys; key++)
			if (in(next.touched, key))
				both_follow_up(search->history, &next, search->self, key);
		displaced_walk(search->history, &next, search->self, false);
	}
	return !displaced_is_to_walk(&next, search->own);
}

static bool
try_follow_up(Search *search, const Node *node)
{
	if (node->acting > 0)
		return true;
	for (int key = 0; key < n_keys; key++)
	{
		Node next;

		if (!in(node->touched, key))
			continue;
		node_copy(&next, node);
		if (is_both())
			both_follow_up(search->history, &next, search->self, key);
		else if (setting->unique)
			unique_follow_up(search->history, &next);
		else
			tracked_follow_up(search->history, &next, search->self, key);
		if (!search_step(search, &next, "follow up", (unsigned) key))
			return false;
	}
	if (!is_both() || !displaced_is_to_walk(node, search->own))
		return true;
	if (!walks_end(search, node))
		return false;
	for (unsigned partly = 0; partly < 2; partly++)
	{
		Node next;

		node_copy(&next, node);
		displaced_walk(search->history, &next, search->self, partly != 0);
		if (!search_step(search, &next, "walk", partly))
			return false;
	}
	return true;
}

/* ---- forgetting ---- */

/*
 * Return the transactions that can be stable: applied here, and in the past of everything that will
 * arrive and that capture has not read yet. (Acknowledgements of this node follow WAL order.)
 */
static unsigned
search_stable(const Search *search, const Node *node)
{
	const History *history = search->history;
	unsigned stable = node->applied;

	for (int i = 0; i < history->n; i++)
	{
		if (in(search_uncaptured(search, node), i))
			stable &= history->txns[i].past;
		if (!in(node->applied, i) && plant != PLANT_all_acked)
			stable &= history->txns[i].past;
	}
	return stable;
}

/* Return those stable transactions for which all that have not seen them are stable, too. */
static unsigned
stable_twice(const History *history, unsigned stable)
{
	unsigned twice = stable;

	for (int i = 0; i < history->n; i++)
		if (!in(stable, i))
			twice &= history->txns[i].past;
	return twice;
}

/*
 * Forget stable transactions: one with its past, or all. The name of the step shows everything
 * forgotten so far, as bits.
 */
static bool
try_forget(Search *search, const Node *node)
{
	const History *history = search->history;
	unsigned stable = search_stable(search, node);

	if (has_columns() && plant != PLANT_stable_once)
		stable = stable_twice(history, stable);
	if (may_have(BY_STATEMENT) && plant != PLANT_stable_once && plant != PLANT_stable_twice)
		stable = stable_twice(history, stable);
	stable &= ~(unsigned) node->forgotten;
	if (is_both())
		stable = displaced_may_forget(history, node, search->own, stable);
	if (node->acting > 0 || stable == 0)
		return true;
	if (node->touched != 0 && setting->tracked && plant != PLANT_sweep_before_follow_up)
		return true;
	for (int i = 0; i < history->n; i++)
	{
		unsigned forgotten = node->forgotten | history->txns[i].past | 1u << i;
		static P2pVector vector;
		Node next;

		if (!in(stable, i) || (is_both() && (forgotten & ~(stable | node->forgotten)) != 0))
			continue;
		if (history->n > FINE_OPS || (is_both() && setting->nchanges > 0))
		{
			forgotten = node->forgotten | stable;
			i = history->n;
		}
		node_copy(&next, node);
		if (setting->unique && !is_both())
			unique_forget(history, &next, forgotten);
		next.forgotten = (uint8_t) forgotten;
		p2p_vector_clear(&vector);
		for (int j = 0; j < history->n; j++)
			if (in(forgotten, j))
				(void) p2p_vector_raise(&vector, &history->txns[j].version.dot.origin,
										history->txns[j].version.dot.seq);
		for (int key = 0; key < n_keys; key++)
		{
			(void) p2p_keyset_drop_stable(&next.sets[key], &vector);
			if (next.tombstone[key] > 0 && in(forgotten, next.tombstone[key] - 1))
				next.tombstone[key] = 0;
		}
		if (!search_step(search, &next, "forget", forgotten))
			return false;
	}
	return true;
}

/* ---- restart ---- */

/* Return whether a client wrote the row, with a version that the set has. */
static bool
row_is_raw(const Node *node, int key)
{
	const Row *row = &node->rows[key];

	return row->image != 0 && row->raw && in(node->captured, row->writer - 1) &&
		   !in(node->forgotten, row->writer - 1);
}

/*
 * Restart. Logs are trimmed in whole segments. So the log may still have all of the node's own
 * forgotten transactions, or none of them.
 */
static bool
try_restart(Search *search, const Node *node)
{
	unsigned left = is_both() ? displaced_still_logged(search->history, node, search->own) : 0;

	return try_restart_with(search, node, 0) && (left == 0 || try_restart_with(search, node, left));
}

/* Restart with these transactions in the log, although they were forgotten. */
static bool
try_restart_with(Search *search, const Node *node, unsigned left)
{
	Node next;

	if (node->acting > 0 ||
		(search->history->n > FINE_OPS && node->touched == 0 && !setting->unique))
		return true;
	node_restart(search, node, left, &next);
	return search_step(search, &next, "restart", left);
}

/*
 * Compute the state after a restart. Everything in memory is built again from the logs. The logs of
 * other origins have lost what was not synced, which may be everything that is not forgotten, and
 * the notes in the WAL restore it.
 */
static void
node_restart(const Search *search, const Node *node, unsigned left, Node *next)
{
	const History *history = search->history;
	unsigned logged = node_known(history, node, search->self); /* not forgotten */

	if (setting->unique && !is_both())
		logged |= search_uncaptured(search, node); /* captured before they are needed */
	node_copy(next, node);
	if (is_both())
	{
		/* apply starts with a barrier */
		node_capture(history, next, search->self, history->n - 1);
		next->forgotten &= (uint8_t) ~left;
		logged = node_known(history, next, search->self);
	}
	next->gone = (node->applied & ~(search->own | node->forgotten | node->batch_noted)) != 0;
	if (plant == PLANT_unread_batch_notes)
		logged &= ~(unsigned) node->batch_noted;
	next->touched = setting->unique && !is_both();
	next->begun = 0;
	for (int i = 0; i < history->n; i++)
		if (in(node->applied & ~search->own, i) && next->begun <= i)
			next->begun = (uint8_t) (i + 1);
	for (int key = 0; key < n_keys; key++)
	{
		p2p_keyset_clear(&next->sets[key]);
		next->tombstone[key] = 0;
	}
	for (int i = history->n - 1; i >= 0; i--) /* in no particular order */
		for (int o = 0; in(logged, i) && o < history->txns[i].nops; o++)
		{
			const Op *op = &history->txns[i].ops[o];

			if (setting->tracked)
				key_set_add(history, next, i, op);
			else if (op->op == P2P_OP_DELETE && next->tombstone[op->key] <= i)
				next->tombstone[op->key] = (uint8_t) (i + 1);
		}
	if (is_both())
		displaced_restart(history, next, logged, search->own);
	for (int key = 0; key < n_keys; key++)
		if (setting->tracked && !claims && !is_both() &&
			(row_is_raw(next, key) ||
			 (plant != PLANT_lost_touch && next->rows[key].image == 0 && in(node->touched, key))))
			next->touched |= (uint8_t) (1u << key);
}

/* ---- the result ---- */

/* Return whether rows may still change without a new transaction. */
static bool
node_is_pending(const Search *search, const Node *node)
{
	if (is_both())
		return search_uncaptured(search, node) != 0 || !displaced_is_quiet(node);
	if (claims && !setting->unique)
		return search_uncaptured(search, node) != 0;
	if (!setting->unique && setting->handler != CUSTOM && !has_columns() && setting->merge != MAX &&
		setting->merge != MIN && setting->nchanges == 0)
		return false;
	return node->touched != 0 || search_uncaptured(search, node) != 0;
}

static bool
node_is_right(const Search *search, const Node *node)
{
	const History *history = search->history;

	if (setting->tracked &&
		!tracked_is_right(history, node, node_known(history, node, search->self)))
		return false;
	if (node_is_pending(search, node))
		return true;
	if (is_both())
		return both_is_right(history, node);
	if (setting->unique)
		return unique_is_right(history, node);
	for (int key = 0; key < n_keys; key++)
	{
		Row row = rules_row(history, node->applied, key);

		if (row.image != node->rows[key].image)
			return false;
		if (row.image != 0 && row.column != node->rows[key].column)
			return false;
	}
	return true;
}
