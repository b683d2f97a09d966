/*
 * claims.c
 *	  Which of two rows with the same unique value is in the table.
 *
 *	  rows			the table; writer is what the xmin of a row says
 *	  displaced		rows that are kept outside of the table, with their exact versions (writer)
 *	  pins			exact versions of rows in the table that displace others
 *	  noted			local writes to keys of displaced rows, from the node's own log
 *	  dirty			the displaced rows must be judged again
 *	  rechecked		transactions that can be forgotten: displaced rows were judged after them
 *
 * The server does this in src/pg/conflict/unique.c.
 */
#include "claims.h"

#include "p2p_keyset.h"

#include "capture.h"
#include "key_set.h"
#include "plants.h"
#include "rules.h"
#include "settings.h"

static void row_displace(Node *node, int key, const Row *row, int version);

bool
claim_store(Work *w, int key, Row row, bool in_table)
{
	Node *node = w->node;
	int version = row.writer;
	int other = claimant(node, key, &row);
	int others_version = other < 0 ? 0 : version_in_table(w, other);

	node->dirty |= node->may_displace;
	if (node->pins[key] != 0)
		node->pins[key] = (uint8_t) version;
	if (in_table)
		claim_lock(node, key, &node->rows[key]);
	if (other >= 0)
		claim_lock(node, other, &node->rows[other]);
	if (other >= 0 && !claim_stands(key, version, other, others_version))
	{
		if (others_version >= version)
			row_pin(node, other, others_version);
		if (w->newcomer >= 0 && absence_matters(w) && plant != PLANT_unheld)
			node->locked |= (uint8_t) (1u << key);
		node->rows[key] = (Row) {0};
		row_displace(node, key, &row, version);
		return false;
	}
	if (other >= 0)
	{
		Row theirs = node->rows[other];

		/* a client wrote it over a displaced row, and their counters are not added up yet */
		if (node->displaced[other].image != 0 && setting->merge == COUNTER &&
			plant != PLANT_lost_count)
			theirs.column = (int16_t) (theirs.column + displaced_count(w, other));
		row_pin(node, key, version);
		row_displace(node, other, &theirs, others_version);
		node->rows[other] = (Row) {0};
	}
	row.writer = (uint8_t) w->writer;
	row.raw = row.displaced = false;
	node->rows[key] = row;
	claim_lock(node, key, &row);
	if (!in_table && node->may_displace)
		displaced_drop(node, key);
	return true;
}

int
claimant(const Node *node, int key, const Row *row)
{
	for (int other = 0; other < n_keys; other++)
		if (other != key && rules_rows_conflict(row, &node->rows[other]))
			return other;
	return -1;
}

int
version_in_table(Work *w, int key)
{
	Node *node = w->node;
	int version;

	if (writer_origin(w, node->rows[key].writer) == w->self)
		node_capture(w->history, node, w->self, node->rows[key].writer - 1);
	version = key_set_writer(w->history, p2p_keyset_winner(&node->sets[key]));
	if (!node->may_displace || (version > 0 && plant == PLANT_low_winner))
		return version;
	return version > node->pins[key] ? version : node->pins[key];
}

bool
claim_stands(int key, int version, int other, int others_version)
{
	if (version != others_version)
		return version > others_version;
	return version == 0 || plant == PLANT_tie_in_hand || key > other;
}

int
displaced_count(const Work *w, int key)
{
	const P2pKeySet *set = &w->node->sets[key];
	const Row *displaced = &w->node->displaced[key];

	if (key_set_writer(w->history, p2p_keyset_last_delete(set)) > displaced->writer ||
		key_set_writer(w->history, p2p_keyset_base(set)) > displaced->writer)
		return 0;
	return displaced->column;
}

/* Keep a row outside of the table, with its exact version. */
static void
row_displace(Node *node, int key, const Row *row, int version)
{
	node->displaced[key] = *row;
	node->displaced[key].writer = (uint8_t) version;
	node->displaced[key].raw = false;
	node->known_to[key] = node->captured;
	node->may_be_displaced |= (uint8_t) (1u << key);
	node->may_displace = node->dirty = true;
	if (!node->holds)
		node->rechecked = 0;
	node->holds = true;
}

void
row_pin(Node *node, int key, int version)
{
	if (version != 0 && plant != PLANT_no_pins)
		node->pins[key] = (uint8_t) version;
}

void
displaced_drop(Node *node, int key)
{
	node->displaced[key] = (Row) {0};
	node->known_to[key] = 0;
	node->dirty |= node->may_displace;
}

void
claim_lock(Node *node, int key, const Row *row)
{
	node->locked |= (uint8_t) (1u << key);
	if (row->image != 0)
		node->values_locked |= (uint8_t) (1u << rules_claim(row));
}

bool
absence_matters(const Work *w)
{
	bool matters = setting->handler == CUSTOM || setting->handler == BY_COLUMN ||
				   setting->handler == BY_STATEMENT || setting->merge == MAX ||
				   setting->merge == MIN;

	for (int i = 0; i < w->history->n; i++)
		matters |= w->history->txns[i].change >= 0 && in(w->node->applied, i);
	return matters;
}

int
writer_origin(const Work *w, int writer)
{
	return writer == 0 ? -1 : w->history->txns[writer - 1].origin;
}
