/*
 * comparison.c
 *	  The receiver's side of the comparison of a table.
 *
 * The two groups may sort keys differently, and their keys may have different columns. So a piece
 * is no range that both must understand. Each side walks its own rows in its own order:
 *
 *	  CHECKING		the receiver sends its next keys, each with the hash of its row. The sender
 *					answers for those that differ, or that it lacks
 *	  LISTING		the sender lists its next keys. The receiver checks those that it lacks
 *	  COPYING		in place of LISTING, if the receiver had no rows: the sender sends the rows
 *	  FINISHING		the last keys are checked
 *
 * Each round also has all changed keys. So a row stays right once it was right, and each row is
 * either met by a walk or has changed since the comparison began. contrib/sim/feed is the model.
 */
#include "postgres.h"

#include "commands/trigger.h"

#include "feeds/comparison.h"
#include "feeds/read_rows.h"
#include "node/workers/worker.h"
#include "support/scratch.h"
#include "tables/feed_label.h"

/* The keys that a walk collects. */
typedef struct NextKeys
{
	StringInfo keys;
	int n;
	int most_bytes;
} NextKeys;

RpOwnDigest
rp_own_digest(const RpFeedTable *table)
{
	RpOwnDigest own = {.node = rp_this_node()->members[RP_SELF].origin.id};
	const ListCell *cell;

	rp_feed_table_digest(table, 0, own.of_group);
	/* a dump brings the state to another group, with or without all rows */
	rp_digest_add(own.of_group, &rp_this_node()->group, sizeof(P2pId));
	foreach(cell, table->leaves)
	{
		const RpLeaf *leaf = lfirst(cell);

		rp_digest_add(own.of_node, &leaf->rel->rd_rel->relfilenode,
					  sizeof(leaf->rel->rd_rel->relfilenode));
		rp_digest_add(own.of_node, leaf->attnums, table->ncolumns * sizeof(AttrNumber));
		/* a partition that was detached meanwhile has a new trigger, and may lack rows */
		if (leaf->rel->rd_rel->relispartition)
			rp_digest_add(own.of_node,
						  &(Oid) {get_trigger_oid(leaf->rel->rd_id, RP_RECEIVED_TRIGGER, true)},
						  sizeof(Oid));
	}
	return own;
}

bool
rp_own_digests_agree(const RpOwnDigest *a, const RpOwnDigest *b)
{
	return memcmp(a->of_group, b->of_group, sizeof(a->of_group)) == 0 &&
		   (p2p_id_compare(&a->node, &b->node) != 0 ||
			memcmp(a->of_node, b->of_node, sizeof(a->of_node)) == 0);
}

bool
rp_is_compared(const RpReceivedTable *table)
{
	return table->phase != RP_PHASE_CURRENT && table->phase != RP_PHASE_NOT_SENT;
}

/* The request and the answer list the tables in different orders, so the names break a tie. */
static bool
is_earlier(const RpReceivedTable *a, const RpReceivedTable *b)
{
	int order = rp_blocks_compare(a->schema, b->schema);

	if (a->started != b->started)
		return a->started < b->started;
	return (order != 0 ? order : rp_blocks_compare(a->name, b->name)) < 0;
}

RpReceivedTable *
rp_feed_comparison_next(const List *tables)
{
	RpReceivedTable *next = NULL;
	const ListCell *cell;

	foreach(cell, tables)
	{
		RpReceivedTable *table = lfirst(cell);

		if (rp_is_compared(table) && (next == NULL || is_earlier(table, next)))
			next = table;
	}
	return next;
}

/* Beginning again each time could keep a large table from ever being complete. */
void
rp_feed_comparison_start(RpReceivedTable *state, int64 round)
{
	state->is_dirty = true;
	if (rp_is_compared(state))
	{
		state->repeats = state->phase != RP_PHASE_CHECKING || state->cursor.length > 0;
		return;
	}
	state->phase = RP_PHASE_CHECKING;
	state->repeats = false;
	state->started = round;
	state->cursor = state->keys = (P2pBlock) {NULL, 0};
}

static P2pFeedStep
step_of(const RpReceivedTable *state)
{
	if (state->keys.length > 0)
		return P2P_STEP_CHECK;
	if (state->phase == RP_PHASE_LISTING)
		return P2P_STEP_LIST;
	return state->phase == RP_PHASE_COPYING ? P2P_STEP_COPY : P2P_STEP_NONE;
}

/* Return the hash of the row with a key, or 0 if there is none. */
static uint64
row_hash(const RpReceivedTable *state, RpFeedTable *table, P2pBlock key)
{
	RpScratch scratch = rp_scratch_begin();
	const RpLeaf *leaf = rp_feed_row_find(table, key);
	uint64 hash = leaf != NULL
					  ? rp_feed_row_hash(state->digest, rp_feed_row_encode(table, leaf, leaf->row))
					  : 0;

	rp_scratch_end(scratch);
	return hash;
}

void
rp_feed_comparison_ask(const RpReceivedTable *state, RpFeedTable *table, uint32 budget,
					   P2pFeedAsk *ask)
{
	StringInfo piece = makeStringInfo();
	P2pReader r = rp_block_reader(state->keys);

	ask->step = step_of(state);
	while (rp_wire_continues(&r) && (uint32) piece->len < budget / 4)
	{
		P2pBlock key;
		uint64 hash;

		p2p_get_feed_key(&r, &key);
		hash = row_hash(state, table, key);
		RP_WIRE_PUT(piece, p2p_put_feed_key, &key);
		RP_WIRE_PUT(piece, p2p_put_u64, hash);
	}
	if (ask->step != P2P_STEP_NONE)
		ask->piece = ask->step == P2P_STEP_CHECK ? rp_block_of(piece) : state->cursor;
}

static P2pBlock
keys_skip(P2pBlock keys, uint64 n)
{
	P2pReader r = rp_block_reader(keys);
	P2pBlock key;

	for (uint64 i = 0; i < n; i++)
	{
		p2p_get_feed_key(&r, &key);
		rp_wire_check(&r);
	}
	return (P2pBlock) {r.data + r.pos, p2p_reader_left(&r)};
}

static P2pBlock
keys_lacking(RpFeedTable *table, P2pBlock listed)
{
	StringInfo lacking = makeStringInfo();
	int n = 0;

	for (P2pReader r = rp_block_reader(listed); rp_wire_continues(&r);)
	{
		RpScratch scratch = rp_scratch_begin();
		P2pBlock key;

		p2p_get_feed_key(&r, &key);
		if (++n > RP_PIECE_KEYS)
			rp_wire_refuse();
		if (rp_feed_row_find(table, key) == NULL)
			RP_WIRE_PUT(lacking, p2p_put_feed_key, &key);
		rp_scratch_end(scratch);
	}
	return rp_block_of(lacking);
}

void
rp_feed_comparison_follow(RpReceivedTable *state, RpFeedTable *table, const P2pFeedPart *part)
{
	if (part->step == P2P_STEP_NONE)
		return;
	if (part->step != step_of(state))
		rp_wire_refuse();
	state->is_dirty = true;
	if (part->step == P2P_STEP_CHECK)
	{
		state->keys = keys_skip(state->keys, part->checked);
		return;
	}
	state->keys = keys_lacking(table, part->listed);
	state->cursor = part->cursor;
	if (part->is_last)
		state->phase = RP_PHASE_FINISHING;
}

/* An RpWalkVisit. */
static bool
key_collect(RpFeedTable *table, RpLeaf *leaf, void *arg)
{
	NextKeys *next = arg;
	P2pBlock key = rp_feed_key_encode(table, leaf, leaf->row);

	RP_WIRE_PUT(next->keys, p2p_put_feed_key, &key);
	return ++next->n < RP_PIECE_KEYS && next->keys->len < next->most_bytes;
}

void
rp_feed_comparison_prepare(RpReceivedTable *state, RpFeedTable *table, uint32 budget, int64 round)
{
	NextKeys next = {makeStringInfo(), 0, (int) budget / 4};
	bool is_first = state->cursor.length == 0;

	if (step_of(state) != P2P_STEP_NONE)
		return;
	state->is_dirty = true;
	if (state->phase == RP_PHASE_FINISHING)
	{
		state->phase = RP_PHASE_CURRENT;
		if (state->repeats)
			rp_feed_comparison_start(state, round);
		return;
	}
	Assert(state->phase == RP_PHASE_CHECKING);
	if (rp_feed_rows_walk(table, &state->cursor, key_collect, &next))
		state->phase = is_first && next.n == 0 ? RP_PHASE_COPYING : RP_PHASE_LISTING;
	state->keys = rp_block_of(next.keys);
}
