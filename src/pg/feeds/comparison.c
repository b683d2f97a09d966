/*
 * comparison.c
 *	  The receiver's side of the comparison of a table.
 *
 * The two groups may sort keys differently, and their keys may have different columns. So a piece
 * is no range that both must understand. Each side walks its own rows in its own order:
 *
 *	  CHECKING		the receiver walks, in one of these modes:
 *		SUMS		  both sides sum up their next rows (row_sum.c). If the sums are equal, both
 *					  advance, and the next piece is twice as large
 *		LISTS		  after different sums: the sender lists its next keys. The receiver checks
 *					  those that it lacks, and its own ones up to the last listed key. Then SUMS
 *		ALONE		  the sender has no sums: the receiver checks its next keys
 *		LAST		  likewise, after the sender has ended its walk
 *	  LISTING		the sender lists the rest of its keys. The receiver checks those that it lacks
 *	  COPYING		in place of all that, if the receiver had no rows: the sender sends the rows
 *	  FINISHING		the last keys are checked
 *
 * To check a key, the receiver sends it with the hash of its row. The sender answers for those that
 * differ, or that it lacks.
 *
 * Each round also has all changed keys. So a row stays right once it was right, and each row is
 * either met by a walk or has changed since the comparison began. That holds in any two orders.
 * If they are the same, the walks stay side by side, and equal rows cost one scan on each side.
 * contrib/sim/feed is the model.
 *
 * While a table is CHECKING, its stored cursor is empty at first, and then
 *
 *	  17 zeros, u8 mode, varint rows, block cursor of the receiver, block cursor of the sender
 *
 * Release 0.2.0 stores only the receiver's cursor there. It takes the zeros for the start of the
 * table, so a member of that release can become the feed node.
 */
#include "postgres.h"

#include "feeds/comparison.h"
#include "feeds/read_rows.h"
#include "feeds/row_sum.h"
#include "node/workers/worker.h"
#include "support/scratch.h"

/* To catch up with the sender, the receiver walks twice the listed keys, and so many more. */
#define EXTRA_KEYS 8

/* ONLY APPEND. */
typedef enum WalkMode
{
	WALK_SUMS = 0,
	WALK_LISTS = 1,
	WALK_ALONE = 2,
	WALK_LAST = 3
} WalkMode;

/* The cursor of a table that is CHECKING. */
typedef struct Walks
{
	WalkMode mode;
	uint64 rows; /* of the next sum */
	P2pBlock own;
	P2pBlock senders;
} Walks;

/* The keys that a walk collects. */
typedef struct NextKeys
{
	StringInfo keys;
	RpKeyRoom *room;
	P2pBlock last; /* the walk ends with this key, unless it is empty */
} NextKeys;

/* What the receiver finds in a list of the sender's keys. */
typedef struct Listed
{
	int count;
	StringInfo lacking;
	P2pBlock last_found;
} Listed;

static const uint8 walks_mark[1 + P2P_FEED_DIGEST_SIZE];

RpOwnDigest
rp_own_digest(const RpOutline *outline)
{
	RpOwnDigest own = {.node = rp_this_node()->members[RP_SELF].origin.id};

	Assert(outline->fault == 0 && outline->feed->direction == RP_RECEIVE);
	memcpy(own.of_group, outline->hashes.digest, sizeof(own.of_group));
	memcpy(own.of_node, outline->hashes.storage, sizeof(own.of_node));
	/* a dump brings the state to another group, with or without all rows */
	rp_digest_add(own.of_group, &rp_this_node()->group, sizeof(P2pId));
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
int
rp_feed_comparisons_order(const RpReceivedTable *a, const RpReceivedTable *b)
{
	int order = rp_blocks_compare(a->schema, b->schema);

	Assert(rp_is_compared(a) && rp_is_compared(b));
	if (a->started != b->started)
		return a->started < b->started ? -1 : 1;
	return order != 0 ? order : rp_blocks_compare(a->name, b->name);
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

static Walks
walks_read(const RpReceivedTable *state)
{
	P2pReader r = rp_block_reader(state->cursor);
	const uint8 *mark = p2p_get_bytes(&r, sizeof(walks_mark));
	Walks walks;

	Assert(state->phase == RP_PHASE_CHECKING);
	if (r.bad || memcmp(mark, walks_mark, sizeof(walks_mark)) != 0)
		return (Walks) {WALK_ALONE, .own = state->cursor};
	walks.mode = (WalkMode) p2p_get_u8(&r);
	walks.rows = p2p_get_varint(&r);
	walks.own.bytes = p2p_get_block(&r, SIZE_MAX, &walks.own.length);
	walks.senders.bytes = p2p_get_block(&r, SIZE_MAX, &walks.senders.length);
	/* it is always right to begin again */
	return r.bad || walks.mode > WALK_LAST ? (Walks) {WALK_ALONE} : walks;
}

static void
walks_put(P2pWriter *w, const Walks *walks)
{
	p2p_put_bytes(w, walks_mark, sizeof(walks_mark));
	p2p_put_u8(w, (uint8) walks->mode);
	p2p_put_varint(w, walks->rows);
	p2p_put_block(w, walks->own.bytes, walks->own.length);
	p2p_put_block(w, walks->senders.bytes, walks->senders.length);
}

static void
walks_store(RpReceivedTable *state, const Walks *walks)
{
	StringInfo cursor = makeStringInfo();

	Assert(walks->mode != WALK_SUMS || (walks->rows > 0 && walks->rows <= RP_SUMMED_ROWS));
	RP_WIRE_PUT(cursor, walks_put, walks);
	state->cursor = rp_block_of(cursor);
}

RpKeyRoom
rp_key_room(uint32 budget)
{
	return (RpKeyRoom) {RP_PIECE_KEYS, budget / 4};
}

bool
rp_key_room_is_left(const RpKeyRoom *room)
{
	return room->keys > 0 && room->bytes > 0;
}

static void
key_room_take(RpKeyRoom *room, P2pBlock key)
{
	room->keys--;
	/* with its length and its hash */
	room->bytes -= (int64) (key.length + 1 + sizeof(uint64));
}

P2pFeedStep
rp_feed_comparison_step(const RpReceivedTable *state)
{
	static const P2pFeedStep of_mode[] = {[WALK_SUMS] = P2P_STEP_SUM,
										  [WALK_LISTS] = P2P_STEP_LIST,
										  [WALK_ALONE] = P2P_STEP_NONE,
										  [WALK_LAST] = P2P_STEP_NONE};

	if (state->keys.length > 0)
		return P2P_STEP_CHECK;
	if (state->phase == RP_PHASE_CHECKING)
		return of_mode[walks_read(state).mode];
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

static P2pBlock
keys_hash(const RpReceivedTable *state, RpFeedTable *table, RpKeyRoom *room)
{
	StringInfo piece = makeStringInfo();
	P2pReader r = rp_block_reader(state->keys);

	while (rp_wire_continues(&r) && rp_key_room_is_left(room))
	{
		P2pBlock key;
		uint64 hash;

		p2p_get_feed_key(&r, &key);
		hash = row_hash(state, table, key);
		RP_WIRE_PUT(piece, p2p_put_feed_key, &key);
		RP_WIRE_PUT(piece, p2p_put_u64, hash);
		key_room_take(room, key);
	}
	return rp_block_of(piece);
}

void
rp_feed_comparison_ask(const RpReceivedTable *state, RpFeedTable *table, RpKeyRoom *room,
					   P2pFeedAsk *ask)
{
	P2pFeedStep step = rp_feed_comparison_step(state);

	ask->step = step == P2P_STEP_SUM ? P2P_STEP_LIST : step;
	if (step == P2P_STEP_CHECK)
		ask->piece = keys_hash(state, table, room);
	else if (step == P2P_STEP_SUM)
	{
		Walks walks = walks_read(state);
		P2pFeedSumAsk sum = {walks.rows, walks.senders};
		StringInfo piece = makeStringInfo();

		RP_WIRE_PUT(piece, p2p_put_feed_sum_ask, &sum);
		ask->piece = rp_block_of(piece);
	}
	else if (step != P2P_STEP_NONE)
		ask->piece = state->phase == RP_PHASE_CHECKING ? walks_read(state).senders : state->cursor;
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

static Listed
listed_find(RpFeedTable *table, P2pBlock keys)
{
	Listed listed = {0, makeStringInfo()};

	for (P2pReader r = rp_block_reader(keys); rp_wire_continues(&r);)
	{
		RpScratch scratch = rp_scratch_begin();
		P2pBlock key;

		p2p_get_feed_key(&r, &key);
		if (++listed.count > RP_PIECE_KEYS)
			rp_wire_refuse();
		if (rp_feed_row_find(table, key) == NULL)
			RP_WIRE_PUT(listed.lacking, p2p_put_feed_key, &key);
		else
			listed.last_found = key;
		rp_scratch_end(scratch);
	}
	return listed;
}

/* An RpWalkVisit. */
static bool
key_collect(RpFeedTable *table, RpLeaf *leaf, void *arg)
{
	NextKeys *next = arg;
	P2pBlock key = rp_feed_key_encode(table, leaf, leaf->row);

	RP_WIRE_PUT(next->keys, p2p_put_feed_key, &key);
	key_room_take(next->room, key);
	return rp_key_room_is_left(next->room) && !rp_blocks_are_equal(key, next->last);
}

/* Let the receiver's next keys be checked, too. After its last one, the next phase begins. */
static void
own_keys_walk(RpReceivedTable *state, RpFeedTable *table, Walks *walks, NextKeys *next)
{
	bool has_ended = rp_feed_rows_walk(table, &walks->own, key_collect, next);

	state->keys = rp_block_of(next->keys);
	if (!has_ended)
	{
		walks_store(state, walks);
		return;
	}
	state->phase = walks->mode == WALK_LAST ? RP_PHASE_FINISHING : RP_PHASE_LISTING;
	state->cursor = walks->senders;
}

/* The changed keys are written already, so both sums are of the same snapshot of the sender. */
static void
sum_follow(RpReceivedTable *state, RpFeedTable *table, const P2pFeedPart *part)
{
	Walks walks = walks_read(state);
	P2pReader r = rp_block_reader(part->listed);
	uint64 senders_sum = p2p_get_u64(&r);
	P2pBlock cursor = walks.own;
	RpRowSum own;

	if (rp_wire_continues(&r) || part->checked > walks.rows || part->checked + part->is_last == 0)
		rp_wire_refuse();
	/* a row after the sender's last one is a difference */
	own = rp_feed_rows_sum(table, state->digest, &cursor,
						   (RpRowSum) {(int64) part->checked + part->is_last, PG_INT64_MAX});
	if ((uint64) own.rows != part->checked || own.sum != senders_sum)
	{
		walks.mode = part->checked > RP_PIECE_KEYS ? WALK_SUMS : WALK_LISTS;
		walks.rows = RP_PIECE_KEYS;
	}
	else
	{
		Assert(own.is_last == part->is_last);
		walks = (Walks) {WALK_SUMS, Min(2 * walks.rows, RP_SUMMED_ROWS), cursor, part->cursor};
		if (part->is_last)
			state->phase = RP_PHASE_FINISHING;
	}
	walks_store(state, &walks);
}

static void
list_follow(RpReceivedTable *state, RpFeedTable *table, const P2pFeedPart *part)
{
	Listed listed = listed_find(table, part->listed);

	if (state->phase == RP_PHASE_CHECKING)
	{
		Walks walks = {part->is_last ? WALK_LAST : WALK_SUMS, Max(listed.count, 1),
					   walks_read(state).own, part->cursor};
		RpKeyRoom room = {2 * listed.count + EXTRA_KEYS, P2P_FEED_MAX_BUDGET / 4};
		NextKeys next = {listed.lacking, &room};

		if (!part->is_last)
			next.last = listed.last_found;
		own_keys_walk(state, table, &walks, &next);
		return;
	}
	state->keys = rp_block_of(listed.lacking);
	state->cursor = part->cursor;
	if (part->is_last)
		state->phase = RP_PHASE_FINISHING;
}

void
rp_feed_comparison_follow(RpReceivedTable *state, RpFeedTable *table, const P2pFeedPart *part)
{
	P2pFeedStep step = rp_feed_comparison_step(state);

	if (part->step == P2P_STEP_NONE)
		return;
	state->is_dirty = true;
	if (step == P2P_STEP_SUM && part->step == P2P_STEP_LIST)
	{
		Walks walks = walks_read(state);

		walks.mode = WALK_ALONE;
		walks_store(state, &walks);
	}
	else if (part->step != step)
		rp_wire_refuse();
	else if (step == P2P_STEP_CHECK)
		state->keys = keys_skip(state->keys, part->checked);
	else if (step == P2P_STEP_SUM)
		sum_follow(state, table, part);
	else
		list_follow(state, table, part);
}

void
rp_feed_comparison_finish(RpReceivedTable *state, int64 round)
{
	if (state->phase != RP_PHASE_FINISHING || state->keys.length > 0)
		return;
	state->is_dirty = true;
	state->phase = RP_PHASE_CURRENT;
	state->cursor = (P2pBlock) {NULL, 0};
	if (state->repeats)
		rp_feed_comparison_start(state, round);
}

/* An RpWalkVisit. */
static bool
walk_stop(RpFeedTable *table, RpLeaf *leaf, void *arg)
{
	return false;
}

void
rp_feed_comparison_prepare(RpReceivedTable *state, RpFeedTable *table, RpKeyRoom *room)
{
	Walks walks = walks_read(state);

	Assert(rp_feed_comparison_step(state) == P2P_STEP_NONE);
	state->is_dirty = true;
	if (state->cursor.length > 0)
		own_keys_walk(state, table, &walks, &(NextKeys) {makeStringInfo(), room});
	else if (rp_feed_rows_walk(table, &walks.own, walk_stop, NULL))
		state->phase = RP_PHASE_COPYING;
	else
		walks_store(state, &(Walks) {WALK_SUMS, RP_PIECE_KEYS});
}
