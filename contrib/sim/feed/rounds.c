/*
 * rounds.c
 *	  The rounds of a feed (src/pg/feeds), in random histories.
 *
 * usage: feed_rounds [plants]
 *
 * The sender has up to three members, and two tables with a unique column. Members write, truncate,
 * repair, change filters, trim their logs, join, are lost or restored, and make void commits. The
 *receiver alters its tables, sometimes so that they do not fit, and references their rows. Answers
 *are lost, late and doubled. The last member has no sums, like one of release 0.2.0.
 *
 *	  - Apart from waiting keys and comparisons, the receiver shows the snapshot of one answer.
 *	  - No row or key leaves that the filter of this snapshot does not cover.
 *	  - No answer lacks a transaction whose effect the receiver has seen. If that is lost, the feed
 *		stops. It does not stop for the loss of a later one that does not concern the receiver.
 *	  - A referenced row stays.
 *	  - When nothing changes any more, the receiver gets all rows.
 *
 * A history ends early if a restore has replaced a transaction of the position, and the member that
 * answers has no stamp to tell that. The server does not notice this either.
 *
 * p2p_feed_judge() is the real one. The other functions follow those of the server. Left out are
 * columns, partitions, handlers, released members, and the receiver's filter.
 *
 * Exit status: 0 if everything is right, 1 if not, with the events that led there.
 */
#include <stdio.h>
#include <string.h>

#include "p2p_feed.h"

#include "model.h"
#include "random.h"

#define HISTORIES 20000
#define EVENTS 150
#define ROUNDS_TO_CONVERGE 80
#define MEMBERS 3
#define TABLES 2
#define KEYS 5
#define VALUES 8
#define CALLS 3
#define MAX_TRANSACTIONS 63
#define ALL_KEYS ((1u << KEYS) - 1)
#define KEY(k) (1u << (k))
#define BIT(i) (UINT64_C(1) << (i))

/* clang-format off */
#define PLANTS(X) \
	X(nothing) X(answers_when_behind) X(reads_after_read) X(stamps_ignored) X(never_final) \
	X(needs_all) X(change_not_needed) X(comparison_not_needed) X(shows_void) X(gap_ignored) \
	X(truncate_ignored) X(overflow_ignored) X(displaced_is_settled) X(former_filter) \
	X(keys_unfiltered) X(rows_unfiltered) X(piece_without_changes) X(cursor_in_any_order) \
	X(continues_after_changes) X(continues_other_request) X(quiet_while_busy) X(takes_late_answer) \
	X(changes_not_stored) X(no_repeat) X(new_filter_continues) X(no_finishing) X(all_are_checked) \
	X(duplicate_forgotten) X(removes_referenced) X(held_not_waiting) X(own_change_ignored) \
	X(tie_by_list) X(sum_is_believed) X(sum_ends_early) X(list_ends_walk) X(old_list_is_believed) \
	X(repair_unannounced) X(declined_continues)
/* clang-format on */
#define PLANT_NUMBER(name) PLANT_##name,
#define PLANT_NAME(name) #name,
#define PLANTED(name) (model_plant == PLANT_##name)

enum
{
	PLANTS(PLANT_NUMBER) N_PLANTS
};

typedef uint64_t Set;  /* of transactions; the stamp of number i is i + 1 */
typedef unsigned Keys; /* of one table */

typedef enum Kind
{
	WRITE, /* the value 0 deletes */
	TRUNCATE,
	REPAIR, /* a write whose log entry does not name its key */
	DEFINE, /* the value is the filter; 0: the table is not sent */
	MARK    /* concerns no partner */
} Kind;

typedef struct Transaction
{
	Kind kind;
	int table, key, value, origin;
	Set past;
} Transaction;

/* A table in a snapshot of the sender. */
typedef struct View
{
	int digest; /* the stamp of its definition; 0 if it is not sent */
	Keys filter, displaced;
	int rows[KEYS];
} View;

typedef struct Position
{
	P2pFeedOrigin of[MEMBERS];
	Set snapshot; /* only for the checks; empty if there is no position */
} Position;

typedef struct Cursor
{
	int order, at;
} Cursor;

typedef struct Ask
{
	int digest;
	bool is_declined;
	P2pFeedStep step;
	Keys waiting, keys;
	int hashes[KEYS];
	Cursor cursor;
} Ask;

typedef struct Part
{
	P2pFeedOutcome outcome;
	P2pFeedStep step;
	int digest;
	bool compares, is_last;
	Keys entries, unsettled, checked, listed;
	int rows[KEYS];
	int summed[KEYS]; /* stands for the sum */
	Cursor cursor;
} Part;

/* A request with its ticket, and then the reply. */
typedef struct Call
{
	bool is_asked, is_due, is_old;
	int round, budget;
	Position asked;
	Ask asks[TABLES];
	bool is_answered, has_changes, is_empty;
	bool lacks_stamp; /* only for the checks: of a `needed` */
	P2pFeedReason reason;
	Position position;
	Part parts[TABLES];
} Call;

typedef struct Member
{
	bool is_up, has_joined;
	Set has, unrewound;   /* the latter are void, but still in its tables */
	int trimmed[MEMBERS]; /* its logs begin after these seqs */
	Call last;            /* RpLastAnswer */
} Member;

typedef enum Phase
{
	NOT_SENT,
	CURRENT,
	CHECKING,
	LISTING,
	COPYING,
	FINISHING
} Phase;

typedef enum Mode
{
	UNPREPARED,
	SUMS,
	LISTS,
	ALONE,
	LAST
} Mode;

/* RpReceivedTable, and the waiting keys. */
typedef struct Received
{
	Phase phase;
	int digest, own, started;
	bool repeats;
	Mode mode;
	Cursor own_cursor, cursor;
	Keys keys, waiting;
	int rows[KEYS];
} Received;

static struct
{
	Random random;
	int depth, count;
	bool is_wrong, is_blind, shares_rounds;
	Transaction log[MAX_TRANSACTIONS];
	Set of_origin[MEMBERS], voids;
	Member members[MEMBERS];
	Call calls[CALLS];
	/* the receiver */
	int round, order, own[TABLES];
	bool is_stopped, is_unfit[TABLES];
	Position position;
	Received tables[TABLES];
	Keys referenced[TABLES];
	Set owed;     /* the transactions whose effect it has seen */
	Set may_need; /* these, and the snapshots with which comparisons have begun */
} w;

static int
below(int n)
{
	return (int) random_below(&w.random, (uint32_t) n);
}

static void
require(bool holds, const char *otherwise)
{
	if (!holds && !w.is_wrong && !w.is_blind)
		w.is_wrong = !model_wrong(otherwise, w.depth);
}

static int
seen(Set snapshot, int origin)
{
	return __builtin_popcountll(snapshot & w.of_origin[origin]);
}

/* Return the stamp of an origin's transaction in a snapshot, or 0. */
static int
stamp_in(Set snapshot, int origin, uint64_t seq)
{
	Set rest = seq > 0 ? snapshot & w.of_origin[origin] : 0;

	for (; seq > 1; seq--)
		rest &= rest - 1;
	return __builtin_ffsll((long long) rest);
}

/* Return the transactions that a running member other than `except` has. */
static Set
group_has(int except)
{
	Set has = 0;

	for (int m = 0; m < MEMBERS; m++)
		has |= w.members[m].is_up && m != except ? w.members[m].has : 0;
	return has;
}

/* The last writer wins. It also displaces an earlier row with the same value. */
static View
view_of(Set snapshot, int table)
{
	View view = {0};
	int holder[VALUES + 1] = {0}; /* 1 + key */
	Keys decided = 0;
	bool is_defined = false;

	for (int i = w.count - 1; i >= 0; i--)
	{
		const Transaction *t = &w.log[i];

		if (!(snapshot & BIT(i)) || t->table != table)
			continue;
		if (t->kind == DEFINE && !is_defined)
		{
			view.filter = (Keys) t->value;
			view.digest = t->value != 0 ? i + 1 : 0;
			is_defined = true;
		}
		else if ((t->kind == WRITE || t->kind == REPAIR) && !(decided & KEY(t->key)) &&
				 t->value != 0)
		{
			view.displaced |= holder[t->value] ? KEY(t->key) : 0;
			view.rows[t->key] = holder[t->value]++ ? 0 : t->value;
		}
		decided |= t->kind == TRUNCATE                    ? ALL_KEYS
				   : t->kind != DEFINE && t->kind != MARK ? KEY(t->key)
														  : 0;
	}
	return view;
}

static Keys
keys_of(const int *rows)
{
	Keys keys = 0;

	for (int k = 0; k < KEYS; k++)
		keys |= rows[k] != 0 ? KEY(k) : 0;
	return keys;
}

/* Return the next n keys. The cursor is empty again after the last ones. */
static Keys
walk(Keys present, int order, Cursor *cursor, int n)
{
	Keys met = 0;
	int at = cursor->order == order || PLANTED(cursor_in_any_order) ? cursor->at : 0;

	for (; at < KEYS && __builtin_popcount(met) < n; at++)
		met |= present & KEY(order ? KEYS - 1 - at : at);
	*cursor = __builtin_popcount(met) == n ? (Cursor) {order, at} : (Cursor) {0};
	return met;
}

static void
commit(int m, Transaction t, bool is_void)
{
	Member *member = &w.members[m];

	if (w.count == MAX_TRANSACTIONS || member->unrewound != 0)
		return;
	t.origin = m;
	t.past = member->has;
	w.log[w.count] = t;
	w.of_origin[m] |= BIT(w.count);
	member->has |= BIT(w.count);
	member->unrewound = is_void ? BIT(w.count) : 0;
	w.voids |= member->unrewound;
	w.count++;
}

/* Apply the transactions of the group up to some stamp, of one origin or of all. */
static void
apply(Member *member)
{
	Set offered = group_has(-1) & (below(2) ? w.of_origin[below(MEMBERS)] : ~(Set) 0);

	for (int i = 0, end = w.count - below(3); i < end; i++)
		member->has |= (w.log[i].past & ~member->has) == 0 ? offered & BIT(i) : 0;
}

/* position.c: stamp_of() */
static P2pStamp
stamp_of(const Member *member, int o, uint64_t seq)
{
	const P2pFeedPoint *known = &member->last.position.of[o].read;

	if (known->seq == seq)
		return known->stamp;
	return (int) seq > member->trimmed[o] ? stamp_in(member->has, o, seq) : 0;
}

/* Return whether a transaction of a position is replaced at the member, and no stamp tells that. */
static bool
is_blind(const Member *member, const Position *asked, int o)
{
	const P2pFeedPoint points[] = {asked->of[o].read, asked->of[o].needed};
	bool is_untold = false;

	/* if both are replaced, the earlier one decides */
	for (int i = 0; i < 2; i++)
	{
		int here = stamp_in(member->has, o, points[i].seq);

		if (here != 0 && here != stamp_in(asked->snapshot, o, points[i].seq))
			is_untold = points[i].stamp == 0 || stamp_of(member, o, points[i].seq) == 0;
	}
	return is_untold;
}

/* position.c: origin_judge() and position_make() */
static P2pFeedReason
origin_judge(int m, int o, const Position *asked, Call *call, uint64_t *after)
{
	const Member *member = &w.members[m];
	const P2pFeedOrigin *entry = &asked->of[o];
	P2pFeedOrigin *next = &call->position.of[o];
	P2pFeedFacts facts = {.seen = (uint64_t) seen(member->has, o)};
	P2pFeedReason reason;

	facts.is_final =
		!PLANTED(never_final) &&
		(o == m || (!w.members[o].is_up && (int) facts.seen == seen(group_has(-1), o)));
	facts.read = PLANTED(stamps_ignored) ? entry->read.stamp : stamp_of(member, o, entry->read.seq);
	if (facts.read == 0 || facts.read != entry->read.stamp)
		facts.needed = stamp_of(member, o, entry->needed.seq);
	reason = p2p_feed_judge(entry, &facts, after);
	call->lacks_stamp |= reason == P2P_FEED_LOST && facts.seen >= entry->needed.seq &&
						 (entry->needed.stamp == 0 || facts.needed == 0);
	w.is_blind |= reason == P2P_FEED_FINE && is_blind(member, asked, o);
	*after = PLANTED(reads_after_read) ? entry->read.seq : *after;
	*next = (P2pFeedOrigin) {.read = {facts.seen, stamp_of(member, o, facts.seen)}, entry->needed};
	if (next->read.stamp == 0 && entry->read.seq == facts.seen)
		next->read.stamp = entry->read.stamp;
	return reason == P2P_FEED_ELSEWHERE && PLANTED(answers_when_behind) ? P2P_FEED_FINE : reason;
}

/* changes.c: the changed keys of one table in the log of one origin become its entries. */
static void
log_read(const Member *member, int o, uint64_t after, int table, Keys filter, Call *call)
{
	P2pFeedOrigin *origin = &call->position.of[o];
	Part *part = &call->parts[table];

	for (uint64_t seq = after + 1; seq <= origin->read.seq; seq++)
	{
		int stamp = stamp_in(member->has, o, seq);
		const Transaction *t = &w.log[stamp - 1];

		if ((int) seq <= member->trimmed[o])
			part->compares |= !PLANTED(gap_ignored);
		else if (t->table != table || (w.voids & BIT(stamp - 1)))
			continue;
		else if (t->kind == TRUNCATE)
			part->compares |= !PLANTED(truncate_ignored);
		else if (t->kind == REPAIR)
			part->compares |= !PLANTED(repair_unannounced);
		else if (t->kind == WRITE && ((filter & KEY(t->key)) || PLANTED(keys_unfiltered)))
		{
			part->entries |= KEY(t->key);
			call->has_changes = true;
			if (seq > origin->needed.seq && !PLANTED(change_not_needed))
				origin->needed = (P2pFeedPoint) {seq, stamp};
		}
	}
}

/* answer.c: table_answer(). `left` is the number of changed keys that still fit. */
static void
table_answer(const View *view, int order, const Ask *ask, Part *part, int *left)
{
	int piece = 1 + below(2);
	Keys summed = 0;
	Keys present = keys_of(view->rows) & (PLANTED(rows_unfiltered) ? ALL_KEYS : view->filter);

	part->unsettled = view->displaced & view->filter;
	part->entries |= part->unsettled;
	if (__builtin_popcount(part->entries) > *left)
	{
		part->compares |= !PLANTED(overflow_ignored);
		part->entries &= below(2) ? (Keys) below(ALL_KEYS) : 0;
	}
	*left -= __builtin_popcount(part->entries);
	part->entries &= PLANTED(piece_without_changes) && ask->step != P2P_STEP_NONE ? 0 : ALL_KEYS;
	part->unsettled &= PLANTED(displaced_is_settled) ? 0 : part->entries;
	part->entries |= ask->waiting;
	part->step = ask->step;
	part->cursor = ask->cursor;
	if (ask->step == P2P_STEP_CHECK)
		part->checked = walk(ask->keys, 0, &(Cursor) {0}, piece);
	else if (ask->step == P2P_STEP_LIST)
		part->listed = walk(present, order, &part->cursor, piece);
	else if (ask->step == P2P_STEP_SUM && order != 0)
		part->step = P2P_STEP_LIST, part->cursor = (Cursor) {0};
	else if (ask->step == P2P_STEP_SUM)
		summed = walk(present, order, &part->cursor, piece + below(3));
	else if (ask->step == P2P_STEP_COPY)
		part->entries |= walk(present, order, &part->cursor, piece);
	part->is_last = part->cursor.at == 0;
	for (int k = 0; k < KEYS; k++)
	{
		int row = present & KEY(k) ? view->rows[k] : 0;

		part->summed[k] = summed & KEY(k) ? row : 0;
		part->entries |= row != ask->hashes[k] ? part->checked & KEY(k) : 0;
		part->rows[k] = part->entries & KEY(k) ? row : 0;
	}
}

/* answer.c: round_run(). The member goes on applying between the definitions and the snapshot. */
static void
round_run(int m, const Position *asked, Call *call)
{
	Member *member = &w.members[m];
	Set opened = member->has;
	uint64_t after[MEMBERS];
	int left = call->budget;
	bool needs_all = PLANTED(needs_all);

	if (below(4) == 0)
		apply(member);
	call->position.snapshot = member->has;
	for (int o = 0; o < MEMBERS; o++)
	{
		P2pFeedReason reason = origin_judge(m, o, asked, call, &after[o]);

		call->reason = reason > call->reason ? reason : call->reason;
	}
	for (int t = 0; t < TABLES && call->reason == P2P_FEED_FINE; t++)
	{
		View view = view_of(member->has & (~w.voids | member->unrewound), t);
		View defined = opened != member->has ? view_of(opened, t) : view;
		Keys allowed = view.filter;
		const Ask *ask = &call->asks[t];
		Part *part = &call->parts[t];

		if (defined.digest != view.digest && !PLANTED(former_filter))
			call->reason = P2P_FEED_ELSEWHERE;
		view.filter = defined.filter;
		part->digest = defined.digest;
		part->outcome = part->digest == 0             ? P2P_PART_NOT_SENT
						: part->digest != ask->digest ? P2P_PART_DESCRIBED
													  : P2P_PART_ROWS;
		if (part->outcome == P2P_PART_ROWS && !ask->is_declined && call->reason == P2P_FEED_FINE)
		{
			for (int o = 0; o < MEMBERS; o++)
				log_read(member, o, after[o], t, view.filter, call);
			table_answer(&view, m == MEMBERS - 1, ask, part, &left);
		}
		require((((part->entries & ~ask->waiting & ~ask->keys) | part->listed |
				  keys_of(part->rows)) &
				 ~allowed) == 0,
				"a row or key outside the filter leaves");
		if (part->compares || part->digest != ask->digest)
		{
			call->has_changes = true;
			needs_all |= !PLANTED(comparison_not_needed);
		}
		call->is_empty &= part->entries == 0 && part->step == P2P_STEP_NONE;
	}
	call->is_empty &= !call->has_changes;
	for (int o = 0; o < MEMBERS && needs_all; o++)
		call->position.of[o].needed = call->position.of[o].read;
}

/* answer.c: rp_feed_answer() */
static void
answer(int m, Call *call)
{
	Member *member = &w.members[m];
	Call *last = &member->last;
	bool is_same = memcmp(last->asked.of, call->asked.of, sizeof(call->asked.of)) == 0;
	bool is_quiet = last->is_empty && member->has == last->position.snapshot;
	bool continues;

	if (!call->is_asked || call->is_answered || (member->unrewound != 0 && !PLANTED(shows_void)))
		return;
	for (int t = 0; t < TABLES; t++)
	{
		const Ask *ask = &call->asks[t];

		is_same &=
			ask->digest == last->asks[t].digest && ask->is_declined == last->asks[t].is_declined;
		is_quiet &= (ask->step == P2P_STEP_NONE && ask->waiting == 0) || PLANTED(quiet_while_busy);
	}
	continues = call->asked.snapshot != 0 && last->is_answered &&
				(!last->has_changes || PLANTED(continues_after_changes)) &&
				(is_same || PLANTED(continues_other_request));
	call->is_answered = call->is_empty = true;
	if (continues && is_quiet)
	{
		call->position = last->position;
		memcpy(call->parts, last->parts, sizeof(call->parts));
	}
	else
		round_run(m, continues ? &last->position : &call->asked, call);
	if (call->reason == P2P_FEED_FINE)
		*last = *call;
	last->has_changes |= call->reason != P2P_FEED_FINE;
}

/* Return the compared tables that a round has room for, as bits. */
static unsigned
comparisons_choose(bool is_backwards)
{
	unsigned all = 0;
	int next = -1;

	for (int i = 0; i < TABLES; i++)
	{
		int t = is_backwards ? TABLES - 1 - i : i;

		if (w.tables[t].phase <= CURRENT)
			continue;
		all |= 1u << t;
		if (next < 0 || w.tables[t].started < w.tables[next].started)
			next = t;
	}
	return w.shares_rounds || next < 0 ? all : 1u << next;
}

static void
comparison_start(Received *table)
{
	table->repeats = table->phase > CURRENT &&
					 (table->phase != CHECKING || table->mode != UNPREPARED) && !PLANTED(no_repeat);
	if (table->phase > CURRENT)
		return;
	table->phase = CHECKING;
	table->mode = UNPREPARED;
	table->started = w.round;
	table->own_cursor = table->cursor = (Cursor) {0};
}

static P2pFeedStep
step_of(const Received *table)
{
	if (table->keys != 0)
		return P2P_STEP_CHECK;
	if (table->phase == CHECKING)
		return table->mode == SUMS    ? P2P_STEP_SUM
			   : table->mode == LISTS ? P2P_STEP_LIST
									  : P2P_STEP_NONE;
	return table->phase == LISTING   ? P2P_STEP_LIST
		   : table->phase == COPYING ? P2P_STEP_COPY
									 : P2P_STEP_NONE;
}

/* comparison.c: own_keys_walk(). It may end with any key. */
static void
own_keys_walk(Received *table)
{
	table->keys |= walk(keys_of(table->rows), w.order, &table->own_cursor, 1 + below(3));
	if (table->own_cursor.at == 0)
		table->phase = table->mode == LAST ? FINISHING : LISTING;
}

static void
sum_follow(Received *table, const Part *part)
{
	int count = __builtin_popcount(keys_of(part->summed));
	Cursor cursor = table->own_cursor;
	Keys own = walk(keys_of(table->rows), w.order, &cursor,
					count + (part->is_last && !PLANTED(sum_ends_early)));
	bool is_equal = true;

	for (int k = 0; k < KEYS; k++)
		is_equal &= part->summed[k] == (own & KEY(k) ? table->rows[k] : 0);
	if (!is_equal && !PLANTED(sum_is_believed))
	{
		table->mode = LISTS;
		return;
	}
	table->own_cursor = cursor;
	table->cursor = part->cursor;
	table->phase = part->is_last ? FINISHING : CHECKING;
}

static void
comparison_follow(Received *table, const Part *part)
{
	if (step_of(table) == P2P_STEP_SUM && part->step == P2P_STEP_LIST &&
		!PLANTED(old_list_is_believed))
		table->mode = ALONE;
	else if (part->step == P2P_STEP_CHECK)
		table->keys &= PLANTED(all_are_checked) ? 0 : ~part->checked;
	else if (part->step == P2P_STEP_SUM)
		sum_follow(table, part);
	else if (part->step != P2P_STEP_NONE)
	{
		table->keys =
			part->is_last && PLANTED(no_finishing) ? 0 : part->listed & ~keys_of(table->rows);
		table->cursor = part->cursor;
		table->mode = part->is_last ? LAST : SUMS;
		if (table->phase == CHECKING && !(part->is_last && PLANTED(list_ends_walk)))
			own_keys_walk(table);
		else if (part->is_last)
			table->phase = FINISHING;
	}
}

static void
comparison_finish(Received *table)
{
	if (table->phase != FINISHING || table->keys != 0)
		return;
	table->phase = CURRENT;
	if (table->repeats)
		comparison_start(table);
}

static void
comparison_prepare(Received *table)
{
	if (step_of(table) != P2P_STEP_NONE)
		return;
	if (table->mode != UNPREPARED)
		own_keys_walk(table);
	else if (keys_of(table->rows) == 0)
		table->phase = COPYING;
	else
		table->mode = SUMS;
	comparison_finish(table);
}

/* request.c */
static void
request(Call *call, int budget)
{
	unsigned compared = comparisons_choose(false);

	*call =
		(Call) {!w.is_stopped, compared != 0, below(8) == 0, w.round, budget, .asked = w.position};
	for (int t = 0; t < TABLES; t++)
	{
		const Received *table = &w.tables[t];
		Ask *ask = &call->asks[t];

		if (table->phase == NOT_SENT && table->digest != 0 && w.is_unfit[t])
		{
			*ask = (Ask) {table->digest, .is_declined = true};
			continue;
		}
		if (table->phase == NOT_SENT || (table->own != w.own[t] && !PLANTED(own_change_ignored)))
		{
			call->is_due |= table->digest != 0;
			continue;
		}
		ask->digest = table->digest;
		ask->waiting = table->waiting & (below(2) ? ALL_KEYS : (Keys) below(ALL_KEYS));
		if (!(compared & 1u << t))
			continue;
		*ask = (Ask) {ask->digest,  false,       step_of(table),
					  ask->waiting, table->keys, .cursor = table->cursor};
		memcpy(ask->hashes, table->rows, sizeof(ask->hashes));
	}
}

/* write_rows.c and references.c. The round runs again, and holds the referenced rows. */
static void
rows_write(Received *table, const Part *part, Keys referenced, Keys held)
{
	Received next = *table;
	Keys written = part->entries & ~held;

	next.waiting = (next.waiting & ~part->entries) | part->unsettled;
	next.waiting |= PLANTED(held_not_waiting) ? 0 : held;
	for (int k = 0; k < KEYS; k++)
		next.rows[k] = written & KEY(k) ? 0 : next.rows[k];
	for (int k = 0; k < KEYS; k++)
	{
		bool is_duplicate = false;

		if (!(written & KEY(k)) || part->rows[k] == 0)
			continue;
		for (int other = 0; other < KEYS; other++)
			is_duplicate |= next.rows[other] == part->rows[k];
		next.rows[k] = is_duplicate ? 0 : part->rows[k];
		next.waiting |= is_duplicate && !PLANTED(duplicate_forgotten) ? KEY(k) : 0;
	}
	if ((referenced & ~keys_of(next.rows)) != 0 && !PLANTED(removes_referenced))
		rows_write(table, part, referenced, held | (referenced & ~keys_of(next.rows)));
	else
		*table = next;
}

/* receive.c: answer_write() */
static void
answer_write(const Call *call)
{
	Received before[TABLES];
	unsigned prepared;

	memcpy(before, w.tables, sizeof(before));
	for (int t = 0; t < TABLES; t++)
	{
		Received *table = &w.tables[t];
		const Part *part = &call->parts[t];

		if (call->asks[t].is_declined && part->outcome == P2P_PART_ROWS)
			continue;
		if (part->outcome == P2P_PART_ROWS)
		{
			rows_write(table, part, w.referenced[t], 0);
			comparison_follow(table, part);
		}
		else if (part->digest == 0 || table->phase <= CURRENT || !PLANTED(new_filter_continues))
		{
			*table = (Received) {.phase = NOT_SENT};
			memcpy(table->rows, before[t].rows, sizeof(table->rows));
		}
		table->digest = part->digest;
		table->own = w.own[t];
		if (part->compares || (part->digest != 0 && table->phase == NOT_SENT && !w.is_unfit[t]))
			comparison_start(table);
		if (before[t].phase == NOT_SENT && before[t].digest != 0 && table->phase != NOT_SENT &&
			PLANTED(declined_continues))
			table->phase = CURRENT;
		comparison_finish(table);
	}
	prepared = comparisons_choose(PLANTED(tie_by_list));
	for (int t = 0; t < TABLES; t++)
	{
		if (prepared & 1u << t)
			comparison_prepare(&w.tables[t]);
	}
	if ((call->has_changes && !PLANTED(changes_not_stored)) || call->is_old ||
		call->parts[0].step + call->parts[1].step != P2P_STEP_NONE ||
		memcmp(before, w.tables, sizeof(before)) != 0)
	{
		w.position = call->position;
		w.round++;
	}
}

/* Return the keys in which the receiver differs from a snapshot. */
static Keys
differences(const View *view, const Received *table)
{
	Keys keys = 0;

	for (int k = 0; k < KEYS; k++)
		keys |= table->rows[k] != (view->filter & KEY(k) ? view->rows[k] : 0) ? KEY(k) : 0;
	return keys;
}

/* Check the receiver after it has taken an answer, and note what it has seen. */
static void
receiver_check(const Call *call)
{
	Set snapshot = call->position.snapshot & ~w.voids;

	require((w.owed & ~snapshot) == 0, "an answer lacks a transaction that the receiver has seen");
	for (int t = 0; t < TABLES; t++)
	{
		const Received *table = &w.tables[t];
		View view = view_of(snapshot, t);

		require((w.referenced[t] & ~keys_of(table->rows)) == 0, "a referenced row is removed");
		require(table->phase != CURRENT || table->own != w.own[t] ||
					(differences(&view, table) & ~table->waiting) == 0,
				"the receiver does not show the snapshot");
		for (int i = 0; i < w.count && table->phase != NOT_SENT; i++)
		{
			const Transaction *x = &w.log[i];

			if (i + 1 == table->digest ||
				(x->table == t && (x->kind == TRUNCATE || x->kind == REPAIR ||
								   (x->kind == WRITE && (view.filter & KEY(x->key))))))
				w.owed |= snapshot & BIT(i);
		}
		if (call->parts[t].compares || call->parts[t].digest != call->asks[t].digest)
			w.may_need |= call->position.snapshot;
	}
	w.may_need |= w.owed;
}

/* request.c: rp_feed_reply_is_news(), and receive.c: reply_write() */
static void
receive(const Call *call)
{
	if (!call->is_answered || (call->round != w.round && !PLANTED(takes_late_answer)))
		return;
	if (call->reason == P2P_FEED_LOST)
	{
		require((w.may_need & ~group_has(-1)) != 0 || call->lacks_stamp,
				"the feed stops needlessly");
		w.is_stopped = true;
		w.round++;
	}
	for (int t = 0; t < TABLES; t++)
	{
		if (call->reason != P2P_FEED_FINE ||
			(call->parts[t].outcome == P2P_PART_ROWS && !call->asks[t].is_declined &&
			 w.tables[t].own != w.own[t] && !PLANTED(own_change_ignored)))
			return;
	}
	if (!call->is_empty || call->is_due || call->is_old)
		answer_write(call);
	receiver_check(call);
}

/* refresh_feed(): the partner gets a new id, so the state and the tickets are gone. */
static void
refresh(void)
{
	for (int t = 0; t < TABLES; t++)
		w.tables[t].phase = NOT_SENT, w.tables[t].digest = 0;
	w.position = (Position) {0};
	w.owed = w.may_need = w.is_stopped = 0;
	w.round++;
}

/* A restored node keeps its origin only if no other member has the transactions that it loses. */
static void
restore(int m)
{
	Member *member = &w.members[m];
	Set lost = member->has & ~(BIT(w.count > 6 ? w.count - 1 - below(4) : w.count) - 1);

	if ((lost & w.of_origin[m] & group_has(m)) != 0)
		return;
	member->has &= ~lost;
	member->unrewound &= ~lost;
	member->last = (Call) {0};
	for (int o = 0; o < MEMBERS; o++)
		member->trimmed[o] = member->trimmed[o] > seen(member->has, o) ? 0 : member->trimmed[o];
}

static void
join(Member *joiner, Set has)
{
	*joiner = (Member) {true, true, .has = has};
	for (int o = 0; o < MEMBERS; o++)
		joiner->trimmed[o] = seen(has, o);
}

static void
round_try(int m, Call *call, int budget)
{
	request(call, budget);
	answer(m, call);
	receive(call);
}

/* Let the event happen in so many of 200 cases. */
#define EVENT(cases, name) ((dice -= (cases)) < 0 && (model_event(w.depth++, name, m, n), true))

static void
event_happen(int m, int n)
{
	Member *member = &w.members[m];
	int dice = below(200), t = n % TABLES, key = below(KEYS);
	int budget = below(4) ? TABLES * KEYS : below(3);

	if (EVENT(36, "write, or void commit"))
		commit(m, (Transaction) {WRITE, t, key, .value = below(VALUES + 1)}, below(30) == 0);
	else if (EVENT(12, "mark"))
		commit(m, (Transaction) {.kind = MARK}, false);
	else if (EVENT(1, "truncate"))
		commit(m, (Transaction) {TRUNCATE, .table = t}, false);
	else if (EVENT(2, "repair"))
		commit(m, (Transaction) {REPAIR, t, key, .value = below(VALUES + 1)}, false);
	else if (EVENT(2, "filter"))
		commit(m, (Transaction) {DEFINE, t, .value = below(5) ? below(ALL_KEYS + 1) : 0}, false);
	else if (EVENT(24, "apply"))
		apply(member);
	else if (EVENT(8, "rewind, and new connection"))
		member->unrewound = 0, member->last = (Call) {0};
	else if (EVENT(2, "trim"))
		member->trimmed[n] += below(seen(member->has, n) - member->trimmed[n] + 1);
	else if (EVENT(2, "join") && !w.members[n].has_joined)
		join(&w.members[n], member->has);
	else if (dice < 0)
		return;
	else if (EVENT(1, "loss"))
		member->is_up = group_has(m) == 0;
	else if (EVENT(3, "restore"))
		restore(m);
	else if (EVENT(6, "references"))
		w.referenced[t] = keys_of(w.tables[t].rows) & (Keys) (below(ALL_KEYS) & below(ALL_KEYS));
	else if (EVENT(1, "the receiver alters a table"))
		w.own[t]++, w.tables[t].rows[key] *= (w.referenced[t] & KEY(key)) != 0;
	else if (EVENT(w.is_unfit[t] ? 8 : 1, "a table of the receiver fits, or does not"))
		w.own[t]++, w.is_unfit[t] = !w.is_unfit[t];
	else if (EVENT(2, "another feed node"))
		w.order = !w.order;
	else if (EVENT(12, "request"))
		request(&w.calls[n], budget);
	else if (EVENT(14, "answer"))
		answer(m, &w.calls[n]);
	else if (EVENT(14, "receive"))
		receive(&w.calls[n]);
	else if (EVENT(200, "round"))
		round_try(m, &w.calls[0], budget);
}

static bool
has_converged(Set snapshot)
{
	bool has = true;

	for (int t = 0; t < TABLES; t++)
	{
		const Received *table = &w.tables[t];
		View view = view_of(snapshot & ~w.voids, t);

		has &= view.digest == 0 ? table->phase == NOT_SENT
								: table->phase == CURRENT && table->digest == view.digest &&
									  differences(&view, table) == 0 &&
									  table->waiting == (view.displaced & view.filter);
	}
	return has && (w.owed & ~snapshot) == 0;
}

static int
member_choose(void)
{
	int m = below(MEMBERS);

	return w.members[m].is_up ? m : member_choose();
}

static void
history_run(uint64_t seed)
{
	int m;

	memset(&w, 0, sizeof(w));
	w.random.state = seed;
	w.shares_rounds = seed % 2 == 0;
	join(&w.members[0], 0);
	for (int t = 0; t < TABLES; t++)
		commit(0, (Transaction) {DEFINE, t, .value = ALL_KEYS & ~KEY(below(KEYS))}, false);
	if (below(2))
		join(&w.members[1], w.members[0].has);
	while (w.depth < EVENTS && !w.is_wrong && !w.is_blind)
	{
		event_happen(member_choose(), below(MEMBERS));
		if (w.is_stopped && below(4) == 0)
			refresh();
	}
	for (m = 0; m < MEMBERS; m++)
		w.members[m].has = group_has(-1), w.members[m].unrewound = 0;
	m = member_choose();
	memset(w.referenced, 0, sizeof(w.referenced));
	memset(w.is_unfit, 0, sizeof(w.is_unfit));
	for (int i = 0; !w.is_wrong && !w.is_blind && !has_converged(w.members[m].has); i++)
	{
		require(i < ROUNDS_TO_CONVERGE, "the receiver does not converge");
		model_event(w.depth++, "round at the end", m, 0);
		round_try(m, &w.calls[0], TABLES * KEYS);
		m = w.calls[0].reason != P2P_FEED_FINE ? member_choose() : m;
		if (w.is_stopped)
			refresh();
	}
}

static bool
all_right(void)
{
	int seed = 0, blind = 0;

	do
	{
		history_run((uint64_t) ++seed);
		blind += w.is_blind;
	} while (seed < HISTORIES && !w.is_wrong);
	if (PLANTED(nothing))
		printf("rounds of a feed: %d histories, of which %d end early: %s\n", seed, blind,
			   w.is_wrong ? "WRONG" : "right");
	return !w.is_wrong;
}

int
main(int argc, char **argv)
{
	static const char *const names[] = {PLANTS(PLANT_NAME)};
	static const Model model = {names, N_PLANTS, {"member", "table, origin or call"}, all_right};

	return model_main(&model, argc, argv);
}
