/*
 * handover.c
 *	  The succession of feed nodes without a leader (src/pg/feeds/feed_node.c), in random histories.
 *
 * usage: feed_handover [plants]
 *
 * Four members call set_feed_node(), write rounds, hand over, apply in causal order, and are lost
 * and evicted. rounds.c gives the receiver one state, and this is the reason why it may:
 *
 *	  - A member that writes a round has all rounds that count.
 *	  - In the end, the chosen member can write.
 *
 * Exit status: 0 if everything is right, 1 if not, with the events that led there.
 */
#include <stdio.h>
#include <string.h>

#include "model.h"
#include "random.h"

#define HISTORIES 20000
#define NODES 4
#define EVENTS 200
#define MAX_RECORDS (63 - NODES) /* the last ones are for the handovers at the end */
#define BIT(i) (UINT64_C(1) << (i))

typedef enum Plant
{
	NOTHING,
	FORGETS_FORMER,    /* a label lists only the last feed node */
	ANY_HANDOVER,      /* one for an earlier label counts, too */
	HANDS_OVER_ONCE,   /* a node does not answer a later label */
	EVICTED_IS_DONE,   /* although some of its rounds are not applied */
	WAITS_FOR_EVICTED, /* which cannot hand over */
	N_PLANTS
} Plant;

static const char *const plant_names[N_PLANTS] = {"nothing",         "forgets_former",
												  "any_handover",    "hands_over_once",
												  "evicted_is_done", "waits_for_evicted"};

typedef uint64_t Set; /* of records, or of nodes */

/* A round, a label or a handover. Only a label has all fields. */
typedef struct Record
{
	int handover, chosen;
	Set former, past;
} Record;

static struct
{
	int count;
	Record log[MAX_RECORDS + NODES];
	Set rounds, labels, handovers, of_node[NODES];
	Set has[NODES], lost;
	Set evicted[NODES]; /* as far as this node knows */
} w;

static Set
group_has(void)
{
	Set has = 0;

	for (int n = 0; n < NODES; n++)
		has |= w.lost & BIT(n) ? 0 : w.has[n];
	return has;
}

static void
commit(int n, Set *kind, Record record)
{
	record.past = w.has[n];
	w.log[w.count] = record;
	*kind |= BIT(w.count);
	w.of_node[n] |= BIT(w.count);
	w.has[n] |= BIT(w.count++);
}

static const Record *
last_of(Set records)
{
	return &w.log[63 - __builtin_clzll(records)];
}

static bool
has_handed_over(int n, int former, Plant lenient)
{
	Set handovers = w.has[n] & w.handovers & w.of_node[former];

	return handovers != 0 &&
		   (model_plant == (int) lenient ||
			last_of(handovers)->handover >= last_of(w.has[n] & w.labels)->handover);
}

/* Return the predecessors whose rounds a node may lack. */
static Set
pending(int n)
{
	Set former = last_of(w.has[n] & w.labels)->former;

	for (int p = 0; p < NODES; p++)
	{
		bool is_applied = (group_has() & w.of_node[p] & ~w.has[n]) == 0;

		if ((w.evicted[n] & BIT(p)) && model_plant != WAITS_FOR_EVICTED
				? is_applied || model_plant == EVICTED_IS_DONE
				: has_handed_over(n, p, ANY_HANDOVER))
			former &= ~BIT(p);
	}
	return former;
}

/* A schema change runs only on a node that has all earlier ones. */
static void
choose(int n, int chosen)
{
	const Record *label = last_of(w.has[n] & w.labels);
	Set former = model_plant == FORGETS_FORMER ? 0 : pending(n) & ~BIT(chosen);

	if (label == last_of(group_has() & w.labels) && chosen != label->chosen)
		commit(n, &w.labels,
			   (Record) {label->handover + 1, chosen, former | BIT(label->chosen), 0});
}

/* One step of the worker. Returns false if it writes a round too early. */
static bool
work(int n)
{
	const Record *label = last_of(w.has[n] & w.labels);

	if ((label->former & BIT(n)) && !has_handed_over(n, n, HANDS_OVER_ONCE))
		commit(n, &w.handovers, (Record) {.handover = label->handover});
	if (label->chosen != n || pending(n) != 0)
		return true;
	commit(n, &w.rounds, (Record) {0});
	return (group_has() & w.rounds & ~w.has[n]) == 0;
}

static bool
history_is_right(Random *random)
{
	int depth = 0, chosen;

	memset(&w, 0, sizeof(w));
	commit(0, &w.labels, (Record) {0});
	for (int n = 0; n < NODES; n++)
		w.has[n] = w.labels;
	for (; depth < EVENTS && w.count < MAX_RECORDS; depth++)
	{
		int n = (int) random_below(random, NODES), other = (int) random_below(random, NODES);
		uint32_t dice = w.lost & BIT(n) ? 0 : random_below(random, 100);
		Set missing = w.has[other] & ~w.has[n];

		model_event(depth,
					dice < 60   ? "apply"
					: dice < 80 ? "work"
					: dice < 94 ? "choose"
								: "evict",
					n, other);
		if (dice < 60)
			w.has[n] |= w.lost & BIT(other) ? 0 : missing & -missing;
		else if (dice < 80 && !work(n))
			return model_wrong("a node writes a round without an earlier one", depth + 1);
		else if (dice >= 80 && dice < 94)
			choose(n, other);
		else if (dice >= 94 && other != n && (dice == 99 || (w.lost & BIT(other))))
			w.evicted[n] = w.lost |= BIT(other);
	}
	chosen = last_of(group_has() & w.labels)->chosen;
	for (int i = 1; i <= NODES; i++)
	{
		int n = (chosen + i) % NODES;

		w.has[n] = group_has();
		w.evicted[n] = w.lost;
		if (!(w.lost & BIT(n)) && !work(n))
			return model_wrong("a node writes a round without an earlier one", depth);
	}
	return pending(chosen) == 0 || model_wrong("the feed node never begins", depth);
}

static bool
all_right(void)
{
	bool right = true;
	int seed = 0;

	while (right && seed < HISTORIES)
		right = history_is_right(&(Random) {(uint64_t) ++seed});
	if (model_plant == NOTHING)
		printf("handover of the feed node: %d histories: %s\n", seed, right ? "right" : "WRONG");
	return right;
}

int
main(int argc, char **argv)
{
	static const Model model = {plant_names, N_PLANTS, {"node", "other"}, all_right};

	return model_main(&model, argc, argv);
}
