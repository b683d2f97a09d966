/*
 * displaced.c
 *	  Displaced rows: a local write supersedes one, or it returns when its unique value is free.
 *
 * The server does this in src/pg/conflict/displaced_notes.c and displaced_follow.c.
 */
#include "displaced.h"

#include <string.h>

#include "p2p_keyset.h"

#include "capture.h"
#include "claims.h"
#include "key_set.h"
#include "plants.h"
#include "settings.h"

static bool note_is_greater(const Node *node, int key, int written);
static bool sum_is_due(const Work *w, int key);
static int displaced_next(const Node *node, unsigned looked_at);
static void displaced_return(Work *w, int key);

/* ---- local writes to keys of displaced rows ---- */

void
notes_apply(Work *w)
{
	Node *node = w->node;

	for (int key = 0; key < n_keys && plant != PLANT_no_notes; key++)
	{
		int winner = key_set_writer(w->history, p2p_keyset_winner(&node->sets[key]));
		bool forget = false;

		if (node->displaced[key].image == 0)
			continue;
		forget |= plant == PLANT_truncate_of_old && node->noted_all > node->displaced[key].writer;
		forget |= note_is_greater(node, key, node->noted_all) &&
				  (winner == 0 || writer_origin(w, winner) == w->self);
		forget |= note_is_greater(node, key, node->noted[key]) && !sum_is_due(w, key) &&
				  (winner == 0 || writer_origin(w, winner) == w->self);
		if (forget)
		{
			node->displaced[key] = (Row) {0};
			node->known_to[key] = 0;
		}
	}
}

/*
 * Return whether a client's write is greater than the displaced row of a key, and was not captured
 * when the row was displaced.
 */
static bool
note_is_greater(const Node *node, int key, int written)
{
	return written > node->displaced[key].writer &&
		   (!in(node->known_to[key], written - 1) || plant == PLANT_known_notes);
}

/*
 * Return whether the counters of a displaced row, and of the row that a client has inserted with
 * its key, must be added up.
 */
static bool
sum_is_due(const Work *w, int key)
{
	const P2pKeyVersion *winner = p2p_keyset_winner(&w->node->sets[key]);

	return setting->merge == COUNTER && winner != NULL && winner->op != P2P_OP_DELETE;
}

/* ---- displaced rows that return ---- */

bool
displaced_is_to_walk(const Node *node, unsigned own)
{
	if (!node->may_displace)
		return node->holds;
	return node->dirty || (node->captured & own & ~(unsigned) node->rechecked) != 0;
}

void
displaced_walk(const History *history, Node *node, int self, bool partly)
{
	Work w = {.history = history, .node = node, .self = self, .newcomer = -1};
	unsigned looked_at = 0;
	unsigned pinned = 0;
	uint8_t known = 0;
	int key = -1;
	bool left = false;

	if (!node->may_displace)
	{
		node->holds = false;
		return;
	}
	for (int i = 0; i < history->n; i++)
		if (in(node->applied, i) && (history->txns[i].origin != self || in(node->captured, i)))
			known |= (uint8_t) (1u << i);
	notes_apply(&w);
	memset(node->noted, 0, sizeof node->noted);
	node->noted_all = 0;
	if (node->dirty)
	{
		node->dirty = false;
		while ((key = displaced_next(node, looked_at)) >= 0)
		{
			int other = claimant(node, key, &node->displaced[key]);
			int version = node->displaced[key].writer;
			int others_version = other < 0 ? 0 : version_in_table(&w, other);

			looked_at |= 1u << key;
			if (other >= 0 && others_version >= version)
			{
				pinned |= 1u << other;
				row_pin(node, other, others_version);
			}
			if (other >= 0 && !claim_stands(key, version, other, others_version))
				continue;
			displaced_return(&w, key);
			node->dirty = true;
			if (partly)
				break;
		}
		if (!partly || key < 0)
		{
			for (int other = 0; other < n_keys; other++)
			{
				left |= node->displaced[other].image != 0;
				if (!in(pinned, other) || plant == PLANT_lost_pin)
					node->pins[other] = 0;
			}
			if (!left)
			{
				node->may_displace = node->dirty = false;
				node->may_be_displaced = 0;
			}
		}
	}
	if (!partly || key < 0)
		node->rechecked = known;
	node->locked = 0;
	node->values_locked = 0;
}

/* Return the key of the greatest displaced row that was not checked yet, or -1. */
static int
displaced_next(const Node *node, unsigned looked_at)
{
	int next = -1;

	for (int key = 0; key < n_keys; key++)
		if (node->displaced[key].image != 0 && !in(looked_at, key) &&
			(next < 0 || node->displaced[key].writer >= node->displaced[next].writer))
			next = key;
	return next;
}

/* Return a row to the table with its own version, like row_return in the server. */
static void
displaced_return(Work *w, int key)
{
	Node *node = w->node;
	Row row = node->displaced[key];
	const P2pKeyVersion *winner;
	uint8_t known_to = node->known_to[key];
	int written;

	if (node->rows[key].image != 0)
	{
		if (plant != PLANT_early_superseded)
			(void) version_in_table(w, key);
		/* a client has inserted the key, and its version is greater */
		if (sum_is_due(w, key))
			node->touched |= (uint8_t) (1u << key);
		else
			displaced_drop(node, key);
		return;
	}
	displaced_drop(node, key);
	w->writer = row.writer;
	if (!claim_store(w, key, row, false))
		return;
	if (plant != PLANT_late_pin)
		row_pin(node, key, row.writer);
	node_capture(w->history, node, w->self, w->history->n - 1);
	written = node->noted[key] > node->noted_all ? node->noted[key] : node->noted_all;
	if (plant == PLANT_delete_of_old && node->tombstone[key] > written)
		written = node->tombstone[key];
	winner = p2p_keyset_winner(&node->sets[key]);
	if (written > row.writer && writer_origin(w, written) == w->self &&
		(plant == PLANT_delete_of_old || !in(known_to, written - 1)) &&
		(plant == PLANT_delete_of_old ||
		 (!sum_is_due(w, key) &&
		  (winner == NULL || writer_origin(w, key_set_writer(w->history, winner)) == w->self))))
		node->rows[key] = (Row) {0};
}

unsigned
displaced_may_forget(const History *history, const Node *node, unsigned own, unsigned stable)
{
	unsigned rechecked = node->rechecked;

	for (int i = 0; i < history->n; i++)
		for (int j = 0; j < history->n && history->txns[i].change >= 0 && in(node->applied, i); j++)
			if (!in(history->txns[j].past, i) && !in(stable | node->forgotten, j))
				return 0;
	if (!node->holds)
		return stable;
	if (!displaced_is_to_walk(node, own))
		rechecked |= node->applied & ~own;
	return stable & rechecked;
}

/* ---- restart ---- */

unsigned
displaced_still_logged(const History *history, const Node *node, unsigned own)
{
	unsigned left = node->forgotten & own;

	for (int i = 0; i < history->n; i++)
	{
		bool settled = history->txns[i].change >= 0 && in(node->applied, i);

		for (int j = 0; j < history->n; j++)
			settled &= in(history->txns[j].past, i) || in(node->forgotten, j);
		for (int j = 0; settled && j < history->n; j++)
			if (!in(history->txns[j].past, i))
				left &= ~(1u << j);
	}
	return left;
}

void
displaced_restart(const History *history, Node *node, unsigned logged, unsigned own)
{
	node->may_displace = false;
	node->may_be_displaced = 0;
	node->rechecked = 0;
	memset(node->noted, 0, sizeof node->noted);
	node->noted_all = 0;
	for (int key = 0; key < n_keys; key++)
		if (node->displaced[key].image != 0)
		{
			node->may_displace = true;
			node->may_be_displaced |= (uint8_t) (1u << key);
		}
	node->holds = node->may_displace;
	node->dirty = node->may_displace && plant != PLANT_lost_dirty;
	for (int i = 0; i < history->n; i++)
		for (int o = 0; in(logged & own, i) && o < history->txns[i].nops; o++)
			capture_note_displaced(history, node, i, &history->txns[i].ops[o], false);
	if (plant == PLANT_lost_dirty)
		node->dirty = false;
	for (int key = 0; key < n_keys; key++)
		if (key_is_contested(node, key))
			node->touched |= (uint8_t) (1u << key);
}

bool
displaced_is_quiet(const Node *node)
{
	for (int key = 0; key < n_keys; key++)
		if (node->noted[key] != 0)
			return false;
	return !node->dirty && node->touched == 0 && node->noted_all == 0;
}
