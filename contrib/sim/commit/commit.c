/*
 * commit.c
 *	  The way of synchronous commits through their origin, in every order of events.
 *
 * usage: commit [plants]
 *
 * This models src/pg/sync, and how capture reads ahead of the flush. A WAL position is a number of
 * commit records. A client may wake capture before it inserts its record, or not at all. Capture
 * and gossip each find a position, and report it in a later step.
 *
 * The search runs a second time for a leader, which sends up to one commit before its flush.
 *
 *	  - The peer gets no commit that a crash of the origin could remove, except in the reserve.
 *	  - No commit counts as captured or acknowledged before it is flushed.
 *	  - A commit with replicated changes returns only if the peer stores it.
 *	  - When nothing can happen any more, all commits have returned.
 *
 * With `plants`, the program makes mistakes on purpose, one at a time, and must find each.
 *
 * Exit status: 0 if everything is right, 1 if not, with the events that led there.
 */
#include <stdint.h>
#include <stdio.h>
#include <string.h>

#include "model.h"
#include "seen.h"

#define CLIENTS 2
#define RESERVE 1

typedef enum Plant
{
	NOTHING,
	PUBLISHES_EARLY, /* capture does not wait for the flush of what it has read */
	TRUSTS_FLUSH,    /* a report covers commits that capture has not read */
	MISSES_FLUSH,    /* the sync worker does not look at the WAL again after it begins to listen */
	LOOKS_ONCE,      /* it sets no timer for a commit that is not in the queue yet */
	SENDS_ALL,       /* a leader sends more than its reserve covers */
	COUNTS_SENT,     /* it counts a commit as captured when it has sent it */
	N_PLANTS
} Plant;

static const char *const plant_names[N_PLANTS] = {"nothing",      "publishes_early", "trusts_flush",
												  "misses_flush", "looks_once",      "sends_all",
												  "counts_sent"};

enum
{
	CAPTURE,
	GOSSIP,
	REPORTERS
};

typedef struct State
{
	_Alignas(8) uint8_t position[CLIENTS]; /* of the commit record; 0 = not inserted */
	bool has_woken[CLIENTS];
	bool is_queued[CLIENTS];
	uint8_t has_changes; /* a bit for each position */
	uint8_t inserted, written, flushed;

	bool capture_is_woken, capture_has_read;
	bool leads;
	uint8_t read, sent, captured;
	uint8_t stored, acked; /* on the peer, and as the origin knows it */
	uint8_t found[REPORTERS];
	uint8_t reported;

	bool sync_is_woken, sync_has_looked, sync_listens, sync_has_timer;
	uint8_t sync_flushed;
} State;

/* Return the position up to which no commit has to wait. */
static uint8_t
reach(const State *s)
{
	uint8_t at = 0;

	while (at < (model_plant == TRUSTS_FLUSH ? s->flushed : s->captured) &&
		   (at < s->acked || at >= s->captured || (s->has_changes >> (at + 1) & 1) == 0))
		at++;
	return at;
}

static void
raise_to(uint8_t *position, uint8_t least)
{
	if (*position < least)
		*position = least;
}

static bool
any_waits(const State *s)
{
	bool waits = false;

	for (int c = 0; c < CLIENTS; c++)
		waits |= s->is_queued[c] && s->position[c] > s->reported;
	return waits;
}

/*
 * The events. Each returns false if it cannot happen now. i is a client or a reporter.
 */

static bool
wake(State *s, int i)
{
	if (s->position[i] != 0 || s->has_woken[i])
		return false;
	s->has_woken[i] = s->capture_is_woken = true;
	return true;
}

static bool
insert_empty(State *s, int i)
{
	if (s->position[i] != 0)
		return false;
	s->position[i] = ++s->inserted;
	return true;
}

static bool
insert(State *s, int i)
{
	if (!insert_empty(s, i))
		return false;
	s->has_changes |= (uint8_t) (1 << s->inserted);
	return true;
}

static bool
wal_write(State *s, int i)
{
	s->written = s->inserted;
	return i == 0;
}

static bool
wal_flush(State *s, int i)
{
	s->sync_is_woken |= s->sync_listens && s->flushed < s->written;
	s->flushed = s->written;
	return i == 0;
}

static bool
enqueue(State *s, int i)
{
	s->is_queued[i] = true;
	return s->position[i] != 0 && s->position[i] <= s->flushed;
}

static bool
capture_read(State *s, int i)
{
	if (i != 0 || !s->capture_is_woken || s->capture_has_read || s->found[CAPTURE] != 0)
		return false;
	s->capture_is_woken = false;
	s->capture_has_read = true;
	s->read = s->inserted;
	return true;
}

/* Send what capture has read. It then waits for the flush, and may read on. */
static bool
capture_send(State *s, int i)
{
	if (i != 0 || !s->leads || !s->capture_has_read ||
		(s->read > s->flushed + RESERVE && model_plant != SENDS_ALL))
		return false;
	s->sent = s->read;
	s->capture_has_read = false;
	s->captured = s->read < s->flushed || model_plant == COUNTS_SENT ? s->read : s->flushed;
	s->found[CAPTURE] = reach(s);
	s->capture_is_woken |= s->captured < s->read;
	return true;
}

static bool
capture_publish(State *s, int i)
{
	if (i != 0 || !s->capture_has_read || (s->read > s->flushed && model_plant != PUBLISHES_EARLY))
		return false;
	s->capture_has_read = false;
	s->sent = s->captured = s->read;
	s->found[CAPTURE] = reach(s);
	return true;
}

static bool
peer_store(State *s, int i)
{
	s->stored = s->sent;
	return i == 0;
}

static bool
ack_hear(State *s, int i)
{
	if (i != 0 || s->acked == s->stored || s->found[GOSSIP] != 0)
		return false;
	s->acked = s->stored;
	s->found[GOSSIP] = reach(s);
	return true;
}

static bool
report(State *s, int i)
{
	raise_to(&s->reported, s->found[i]);
	s->found[i] = 0;
	return true;
}

static bool
sync_look(State *s, int i)
{
	if (i != 0 || !s->sync_is_woken || s->sync_has_looked)
		return false;
	s->sync_is_woken = s->sync_listens = false;
	s->sync_has_looked = true;
	s->sync_flushed = s->flushed;
	raise_to(&s->reported, reach(s));
	s->capture_is_woken |= any_waits(s) && s->captured < s->flushed;
	s->sync_has_timer = any_waits(s) || (reach(s) < s->flushed && model_plant != LOOKS_ONCE);
	return true;
}

static bool
sync_listen(State *s, int i)
{
	if (i != 0 || !s->sync_has_looked)
		return false;
	s->sync_has_looked = false;
	s->sync_listens = true;
	s->sync_is_woken |= s->flushed > s->sync_flushed && model_plant != MISSES_FLUSH;
	return true;
}

/* One step, so that a timer which achieves nothing leaves the state as it is. */
static bool
sync_timer(State *s, int i)
{
	if (!s->sync_has_timer || !s->sync_listens)
		return false;
	s->sync_is_woken = true;
	return sync_look(s, i) && sync_listen(s, i);
}

static const struct
{
	const char *name;
	bool (*happens)(State *s, int i);
} events[] = {
	{"wake capture", wake},  {"insert", insert},           {"insert without changes", insert_empty},
	{"write", wal_write},    {"flush", wal_flush},         {"enqueue", enqueue},
	{"read", capture_read},  {"publish", capture_publish}, {"store", peer_store},
	{"ack", ack_hear},       {"report", report},           {"look", sync_look},
	{"listen", sync_listen}, {"timer", sync_timer},        {"send", capture_send},
};

static bool
explore(const State *s, int depth)
{
	bool is_end = true;

	if (!seen_is_new(s, sizeof *s))
		return true;
	if (s->stored > s->flushed + (s->leads ? RESERVE : 0))
		return model_wrong("the peer has a commit that is not durable", depth);
	if (s->captured > s->flushed || s->reported > s->flushed)
		return model_wrong("a commit counts before its flush", depth);
	if ((s->has_changes & ((2 << s->reported) - 1)) >> (s->stored + 1) != 0)
		return model_wrong("a commit returns that the peer lacks", depth);
	for (size_t k = 0; k < sizeof events / sizeof events[0] * CLIENTS; k++)
	{
		State next;

		memcpy(&next, s, sizeof next);
		if (!events[k / CLIENTS].happens(&next, k % CLIENTS) || memcmp(&next, s, sizeof next) == 0)
			continue;
		is_end = false;
		model_event(depth, events[k / CLIENTS].name, k % CLIENTS, 0);
		if (!explore(&next, depth + 1))
			return false;
	}
	return !is_end || s->reported == CLIENTS || model_wrong("a commit waits for ever", depth);
}

static bool
all_right(void)
{
	State start;
	bool right;

	memset(&start, 0, sizeof start);
	start.sync_is_woken = true;
	seen_clear();
	right = explore(&start, 0);
	start.leads = true;
	right = right && explore(&start, 0);
	if (model_plant == NOTHING)
		printf("the way of a commit: %zu states: %s\n", seen_count(), right ? "right" : "WRONG");
	return right;
}

int
main(int argc, char **argv)
{
	static const Model model = {plant_names, N_PLANTS, {"client or reporter", "node"}, all_right};

	return model_main(&model, argc, argv);
}
