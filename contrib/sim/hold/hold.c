/*
 * hold.c
 *	  Clients refer to a large value in their node's change log: src/core/p2p_hold.h.
 *
 * Two clients update rows that each have a large value. Capture decodes their commits, publishes
 * some batches before they are durable, and lets anchors expire. At any moment it can start again
 * from its last durable position. Open transactions survive that, as prepared ones survive a crash.
 *
 * What must hold:
 *
 *	  - A reference names a transaction that has sent the same value.
 *	  - No batch up to that of the reference lets another node trim this transaction.
 *	  - A batch that was published is the same when it is made again.
 *	  - When no transaction is open, the hold ends after some expiries.
 */
#include <stdio.h>
#include <string.h>

#include "model.h"
#include "p2p_hold.h"
#include "seen.h"

#define CLIENTS 2
#define VALUES 2
#define COMMITS 4
#define STARTS 2

enum
{
	NOTHING,
	RAISES_AT_ONCE,
	RAISES_BEFORE_DECODING,
	RAISES_WITHOUT_POSITION,
	OFFERS_UNFLUSHED_ANCHOR,
	START_FORGETS_HOLD,
	ANCHOR_IS_REPEATABLE,
	N_PLANTS
};

static const char *const plant_names[] = {"nothing",
										  "raises_at_once",
										  "raises_before_decoding",
										  "raises_without_position",
										  "offers_unflushed_anchor",
										  "start_forgets_hold",
										  "anchor_is_repeatable"};

enum
{
	IDLE,
	HAS_XID,
	HAS_LOOKED
};

/* An update in the WAL or in a batch. */
typedef struct Update
{
	uint8_t value;
	uint8_t anchor; /* 0: the value itself is there */
	uint8_t held;   /* in a batch */
} Update;

typedef struct State
{
	P2pHold hold;
	uint8_t phase[CLIENTS];
	Update open[CLIENTS];
	Update wal[COMMITS + 1]; /* by seq */
	Update log[COMMITS + 1];
	uint8_t begun;
	uint8_t committed;
	uint8_t decoded;
	uint8_t published; /* other nodes have these batches, also after a start */
	uint8_t is_repeatable;
	uint8_t position_seq;
	uint8_t position_hold;
	uint8_t cache[VALUES];
	uint8_t is_raising;
	uint8_t awaited_clients; /* one bit for each transaction that was running at the expiry */
	uint8_t awaited_seq;     /* the last commit of such a transaction */
	uint8_t starts;
} State;

static const char *wrong;

static void
position_write(State *s)
{
	s->position_seq = s->decoded;
	s->position_hold = (uint8_t) s->hold.seq;
	s->is_repeatable = true;
}

static uint8_t
anchor_of(const State *s, int value)
{
	return s->cache[value] >= s->hold.usable_from ? s->cache[value] : 0;
}

static bool
xid_take(State *s, int client, int value)
{
	if (s->phase[client] != IDLE || value != 0 || s->begun++ == COMMITS)
		return false;
	s->phase[client] = HAS_XID;
	return true;
}

static bool
look_up(State *s, int client, int value)
{
	uint8_t anchor = anchor_of(s, value);

	if (s->phase[client] != HAS_XID)
		return false;
	if (anchor > s->position_seq && model_plant != OFFERS_UNFLUSHED_ANCHOR)
		anchor = 0;
	s->open[client] = (Update) {(uint8_t) value, anchor, 0};
	s->phase[client] = HAS_LOOKED;
	return true;
}

static bool
commit(State *s, int client, int aborts)
{
	if (s->phase[client] != HAS_LOOKED)
		return false;
	if (!aborts)
		s->wal[++s->committed] = s->open[client];
	if (s->awaited_clients & 1 << client && model_plant != RAISES_BEFORE_DECODING)
		s->awaited_seq = s->committed;
	s->awaited_clients &= (uint8_t) ~(1 << client);
	s->open[client] = (Update) {0};
	s->phase[client] = IDLE;
	return true;
}

static void
batch_check(const State *s, int seq, Update batch)
{
	if (seq <= s->published && memcmp(&batch, &s->log[seq], sizeof batch) != 0)
		wrong = "a published batch is different the second time";
	if (batch.anchor == 0)
		return;
	if (s->log[batch.anchor].anchor != 0 || s->log[batch.anchor].value != batch.value)
		wrong = "a reference names a transaction without its value";
	for (int earlier = 1; earlier <= seq; earlier++)
	{
		int held = (earlier == seq ? batch : s->log[earlier]).held;

		if (earlier - (held > 0 ? held - 1 : 0) > batch.anchor)
			wrong = "another node may have trimmed the anchor";
	}
}

/* A value in the WAL becomes a reference or an anchor. is_plain: neither, as in a spool. */
static bool
decode(State *s, int unused, int is_plain)
{
	uint8_t seq = s->decoded + 1;
	Update batch = s->wal[seq <= COMMITS ? seq : 0];

	if (unused != 0 || seq > s->committed || s->decoded > s->published ||
		(is_plain && batch.anchor))
		return false;
	if (batch.anchor == 0)
	{
		s->is_repeatable &= model_plant == ANCHOR_IS_REPEATABLE;
		if (!is_plain && (batch.anchor = anchor_of(s, batch.value)) == 0)
			p2p_hold_anchor(&s->hold, s->cache[batch.value] = seq);
	}
	batch.held = (uint8_t) p2p_hold_distance(&s->hold, seq);
	batch_check(s, seq, batch);
	s->log[s->decoded = seq] = batch;
	return true;
}

static bool
publish(State *s, int unused, int flushes)
{
	if (unused != 0)
		return false;
	if (flushes || !s->is_repeatable)
		position_write(s);
	if (s->published < s->decoded)
		s->published = s->decoded;
	return true;
}

static void
running_note(State *s)
{
	s->is_raising = true;
	s->awaited_seq = model_plant == RAISES_BEFORE_DECODING ? 0 : s->committed;
	s->awaited_clients = 0;
	for (int i = 0; i < CLIENTS && model_plant != RAISES_AT_ONCE; i++)
	{
		if (s->phase[i] != IDLE)
			s->awaited_clients |= (uint8_t) (1 << i);
	}
}

/* Capture does its upkeep between two batches, when it has made again what was published. */
static bool
upkeep(State *s, int unused, int unused_too)
{
	if (unused != 0 || unused_too != 0 || s->decoded != s->published || s->hold.seq == 0)
		return false;
	if (!s->is_raising)
	{
		p2p_hold_expire(&s->hold, s->decoded);
		running_note(s);
	}
	else if (s->awaited_clients == 0 && s->decoded >= s->awaited_seq)
	{
		p2p_hold_raise(&s->hold);
		s->is_raising = s->awaited_seq = 0;
		if (model_plant != RAISES_WITHOUT_POSITION)
			position_write(s);
	}
	return true;
}

static bool
start_again(State *s, int unused, int unused_too)
{
	if (unused != 0 || unused_too != 0 || s->starts++ == STARTS)
		return false;
	s->decoded = s->position_seq;
	s->is_repeatable = true;
	memset(s->cache, 0, sizeof s->cache);
	p2p_hold_start(&s->hold, model_plant == START_FORGETS_HOLD ? 0 : s->position_hold, s->decoded);
	running_note(s);
	return true;
}

static const struct
{
	const char *name;
	bool (*happens)(State *s, int client, int choice);
} events[] = {
	{"take an xid", xid_take},    {"look up", look_up}, {"commit or abort", commit},
	{"decode", decode},           {"publish", publish}, {"upkeep", upkeep},
	{"start again", start_again},
};

/* Return whether the hold ends if nothing else happens. */
static bool
hold_ends(State s)
{
	if (s.phase[0] != IDLE || s.phase[1] != IDLE || s.decoded != s.committed ||
		s.published != s.decoded)
		return true;
	for (int i = 0; i < 5; i++)
		(void) upkeep(&s, 0, 0);
	return s.hold.seq == 0;
}

static bool
explore(const State *s, int depth)
{
	if (!seen_is_new(s, sizeof *s))
		return true;
	if (!hold_ends(*s))
		return model_wrong("the hold never ends", depth);
	for (int k = 0; k < (int) (sizeof events / sizeof events[0]) * CLIENTS * 2; k++)
	{
		int client = k / 2 % CLIENTS;
		State next;

		memcpy(&next, s, sizeof next);
		wrong = NULL;
		if (!events[k / 2 / CLIENTS].happens(&next, client, k % 2))
			continue;
		model_event(depth, events[k / 2 / CLIENTS].name, client, k % 2);
		if (wrong != NULL)
			return model_wrong(wrong, depth + 1);
		if (!explore(&next, depth + 1))
			return false;
	}
	return true;
}

static bool
all_right(void)
{
	State start;
	bool right;

	memset(&start, 0, sizeof start);
	start.is_repeatable = true;
	p2p_hold_start(&start.hold, 0, 0);
	seen_clear();
	right = explore(&start, 0);
	if (model_plant == NOTHING)
		printf("references to large values: %zu states: %s\n", seen_count(),
			   right ? "right" : "WRONG");
	return right;
}

int
main(int argc, char **argv)
{
	static const Model model = {plant_names, N_PLANTS, {"client", "choice"}, all_right};

	return model_main(&model, argc, argv);
}
