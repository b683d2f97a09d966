/*
 * main.c
 *	  A model of parallel apply, tried with random histories.
 *
 *	  parallel FROM TO [NAME]	try these seeds, by the rules or with one departure from them
 *	  parallel plants			is each planted bug found?
 *
 * One node has an apply worker, four parallel workers and two clients. Two other nodes write the
 * same rows. These are the rules:
 *
 *	  queue.c		Commit groups are in one queue. A commit group has transactions of any origins,
 *					each after its past. The floor is raised to its greatest stamp before it begins.
 *					An update is skipped if the next known change of its key in the commit group is
 *					an update of the same origin with all values, in a table without a second unique
 *					key. That one must be simple by the deps of the first skipped update. The
 *					changes of the table between the two must be simple, too.
 *	  worker.c		A parallel worker applies only simple changes, and waits for no lock. A change
 *					may wait for an earlier commit group with the same key, but this hint can miss.
 *					Without a second unique key, the change is postponed instead. The worker gives
 *					up if that has reordered the changes of a key.
 *	  order.c		The queue gives the commit order. The apply worker certifies the commit group of
 *					a parallel worker, or applies it itself. It waits for no lock either. If it
 *					fails, all commit groups are rolled back, and it goes on one by one.
 *	  certify.c		Each transaction of a parallel worker must have seen the tombstones of its keys,
 *					including earlier deletes of the commit group. The apply worker checks its own
 *					inserts once, before the commit. If that fails, it retries and checks each at
 *					once.
 *	  progress.c	The commit record has the progress of the last origin, and a table row that of
 *					the others. After a restart, the greater one counts.
 *	  large.c		A parallel worker takes one ready transaction without a counter, outside the
 *					queue. It may resolve a conflict with an existing row, which it locks. Meanwhile
 *					each wait of the apply worker has a timeout. The apply worker certifies the
 *					transaction when the queue is empty, and does nothing else until it has entered
 *					its tombstones.
 *	  counter.c		A parallel worker knows neither key sets nor displaced rows. It updates a row
 *					only if that equals the old row of the change. The apply worker certifies that
 *					no key is displaced, and that each change has seen its whole key set, to which
 *					it is added.
 *
 * Any worker can die at any step, and the server can crash. Rows, versions and conflicts must be
 * those of one process (check.c), readers must see causal order, each transaction must commit once,
 * and all must end.
 *
 * Left out: stability, truncates, changed keys, commits that a crash loses, the progress in shared
 * memory and the return of displaced rows. After a conflict in the second unique key, the incoming
 * row is displaced: it gets NULL there, and parallel workers do not find it. One change is one
 * step, and capture never waits for a lock. The apply worker holds a key with a counter even if it
 * has no row.
 */
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "check.h"
#include "client.h"
#include "history.h"
#include "large.h"
#include "queue.h"
#include "session.h"
#include "order.h"
#include "worker.h"

#define BUSY_STEPS 1000
#define MAX_DRAIN_STEPS 100000
#define MAX_PLANT_SEEDS 500000
#define FIRST_BUG IGNORE_DEPS

/* One bug shows once in about 50,000 seeds. To save time, its search begins near such a seed. */
#define RARE_BUG INSERTS_CHECKED_BY_GROUP
#define RARE_BUG_SEED 50000

static const struct
{
	const char *name;
	const char *what;
} plants[PLANTS] = {
	[NO_PLANT] = {"none", "by the rules"},
	/* these are correct as well */
	[CERTIFY_INSERTS_ONLY] = {"certify_inserts_only", "only inserts are certified"},
	[FLOOR_WHEN_FIRST] = {"floor_when_first", "the floor is raised at the head of the queue"},
	[WORKER_IGNORES_DELETES] = {"worker_ignores_deletes",
								"only certifying sees the group's deletes"},
	[CERTIFY_IGNORES_DELETES] = {"certify_ignores_deletes",
								 "only the worker sees the group's deletes"},
	/* bugs */
	[IGNORE_DEPS] = {"ignore_deps", "a group is queued before its past"},
	[FLOOR_OF_FIRST] = {"floor_of_first", "the floor is the group's first stamp"},
	[FLOOR_AT_COMMIT] = {"floor_at_commit", "the floor is raised just before the commit"},
	[NEXT_BEFORE_VISIBLE] = {"next_before_visible", "the next waits only for the record"},
	[ANY_OLDER_ROW] = {"any_older_row", "a row with a lower version is simple"},
	[UNDECODED_IS_ANCIENT] = {"undecoded_is_ancient", "an undecoded row counts as ancient"},
	[DELETE_MISSING_ROW] = {"delete_missing_row", "a delete without a row is simple"},
	[UPDATE_IGNORES_UNIQUE] = {"update_ignores_unique", "an update misses uncommitted values"},
	[LOSER_IGNORES_LOCK] = {"loser_ignores_lock", "a change that loses takes no lock"},
	[WAIT_FOR_ROW] = {"wait_for_row", "the apply worker waits for a row in a group"},
	[APPLY_WAITS_FOR_TABLE] = {"apply_waits_for_table", "a group waits for its first table"},
	[WORKER_WAITS_FOR_TABLE] = {"worker_waits_for_table", "a parallel worker waits for a table"},
	[KEEP_LATER_GROUPS] = {"keep_later_groups", "later groups stay open after a failure"},
	[HINT_IGNORES_CANCEL] = {"hint_ignores_cancel", "a wait for a key cannot be cancelled"},
	[CERTIFY_BEFORE_WRITES] = {"certify_before_writes", "an unfinished group is certified"},
	[CERTIFY_INCOMPLETE] = {"certify_incomplete", "undecoded deletes are not awaited"},
	[CERTIFY_BY_STAMP] = {"certify_by_stamp", "any lower tombstone passes"},
	[CERTIFY_BY_LAST] = {"certify_by_last", "the deps of the last transaction are used"},
	[TOMBSTONES_BEFORE_COMMIT] = {"tombstones_before_commit", "certifying enters tombstones"},
	[PUBLISH_WITH_ORIGIN] = {"publish_with_origin", "the origin is released too late"},
	[DEAD_MEANS_ABORTED] = {"dead_means_aborted", "a dead worker's group is always retried"},
	[DEAD_LEAVES_NO_TOMBSTONES] = {"dead_leaves_no_tombstones", "a dead worker's deletes are lost"},
	[EARLY_SUCCESSOR] = {"early_successor", "a new apply worker starts at once"},
	[NO_REBUILD] = {"no_rebuild", "a new apply worker lacks remote tombstones"},
	[SKIP_BEFORE_TOAST] = {"skip_before_toast", "an update with unchanged TOAST supersedes"},
	[SKIP_WITH_UNIQUE] = {"skip_with_unique", "updates are skipped despite a second key"},
	[SKIP_BY_OWN_DEPS] = {"skip_by_own_deps", "a superseding update uses its own deps"},
	[SKIP_WITH_FULL_RULES] = {"skip_with_full_rules", "a superseding update may conflict"},
	[CERTIFY_DISPLACED] = {"certify_displaced", "a displaced key passes"},
	[CERTIFY_WITHOUT_KEY_SET] = {"certify_without_key_set", "the xmin of a counter is enough"},
	[ANY_OLD_ROW] = {"any_old_row", "a worker does not compare the old row"},
	[SKIP_ANY_OLD_ROW] = {"skip_any_old_row", "an update supersedes another row than its old one"},
	[SKIP_WITH_KEY_SET] = {"skip_with_key_set", "the apply worker skips updates of a counter"},
	[WORKER_LEAVES_NO_VERSIONS] = {"worker_leaves_no_versions", "certifying adds no versions"},
	[UNDO_FIRST_GROUPED] = {"undo_first_grouped", "an abort leaves versions of later transactions"},
	[VECTOR_AFTER_COMMIT] = {"vector_after_commit", "the vector is written after the commit"},
	[VECTOR_BEFORE_COMMIT] = {"vector_before_commit", "the vector commits before its group"},
	[RESTART_IGNORES_VECTOR] = {"restart_ignores_vector", "only the origins count at a restart"},
	[APPLY_IGNORES_DELETES] = {"apply_ignores_deletes",
							   "the apply worker misses its group's deletes"},
	[BOTH_IGNORE_DELETES] = {"both_ignore_deletes",
							 "a worker and certifying miss the group's deletes"},
	[FLOOR_OF_LAST] = {"floor_of_last", "the floor is the group's last stamp"},
	[SKIP_OTHER_ORIGIN] = {"skip_other_origin", "an update of another origin supersedes"},
	[SKIP_AROUND_CONFLICT] = {"skip_around_conflict", "a conflict may follow a skipped update"},
	[INSERTS_UNCHECKED] = {"inserts_unchecked", "inserts are not checked before the commit"},
	[INSERTS_CHECKED_EARLY] = {"inserts_checked_early", "the check precedes the last change"},
	[INSERTS_CHECKED_BY_GROUP] = {"inserts_checked_by_group",
								  "the group's deletes hide local ones"},
	[POSTPONE_UNCHECKED] = {"postpone_unchecked", "a change may overtake one of its key"},
	[POSTPONE_WITH_UNIQUE] = {"postpone_with_unique", "changes are postponed despite a second key"},
	[LARGE_CERTIFIED_EARLY] = {"large_certified_early",
							   "the apply worker commits after certifying"},
	[LARGE_TOMBSTONES_LATE] = {"large_tombstones_late",
							   "the apply worker goes on without tombstones"},
	[LARGE_COUNTS_AS_QUEUED] = {"large_counts_as_queued", "a dependent transaction is queued"},
	[LARGE_ONLY_TIMEOUT] = {"large_only_timeout", "a wait for a client has no timeout"},
	[LARGE_AFTER_RETRY] = {"large_after_retry", "the retry after a timeout comes first"},
	[LARGE_LOSER_UNLOCKED] = {"large_loser_unlocked", "a losing change keeps no lock"},
	[LARGE_KEEPS_TOAST] = {"large_keeps_toast", "a winner keeps the TOAST value of the loser"},
};

/* Let one process of the node take a step. Clients begin transactions only while it is busy. */
static void
node_step(bool busy)
{
	int i = any(SESSIONS + 1) % SESSIONS;
	Session *s = &w.sessions[i];

	if (i > WORKERS)
	{
		if (s->phase != IDLE || busy)
			client_step(s);
	}
	else if (i != APPLY)
		worker_step(s);
	else if (s->phase == DEAD || w.nalone > 0 || any(3) > 0)
		order_step(s);
	else
	{
		if (any(100) < w.large_percent)
			large_dispatch(1 + any(ORIGINS - 1), 1 + any(WORKERS));
		queue_extend();
		for (int n = 0; n < 2 * WORKERS; n++)
			queue_dispatch(1 + any(WORKERS));
	}
}

static bool
node_is_done(void)
{
	for (int o = 1; o < ORIGINS; o++)
		if (w.seen[LOCAL][o] < w.seen[o][o])
			return false;
	for (int i = 1 + WORKERS; i < SESSIONS; i++)
		if (w.sessions[i].phase != IDLE)
			return false;
	return true;
}

/* Run one history. The seed also decides how frequent each kind of event is. */
static void
seed_run(unsigned long seed)
{
	int write_every, learn_every, client_every, decode_every, kill_every;

	w = (World) {.random = {seed}};
	w.nkeys = 2 + any(MAX_KEYS - 1);
	w.hint_percent = 50 * any(3);
	w.respelled_percent = 30 * any(2);
	w.large_percent = 40 * any(3);
	w.skew = 1 << (4 * any(3));
	w.delete_every = 2 << any(2);
	write_every = 4 << any(4);
	learn_every = 1 << any(5);
	client_every = 2 << any(7);
	decode_every = 4 << any(6);
	kill_every = 16 << any(7);
	for (int o = 0; o < ORIGINS; o++)
		for (int key = 0; key < w.nkeys / 2; key++)
			w.rows[o][key].exists = w.serial_rows[key].exists = true;

	for (int step = 0; step < BUSY_STEPS && w.wrong == NULL; step++)
	{
		int origin = 1 + any(ORIGINS - 1);
		Session *victim = &w.sessions[any(1 + WORKERS)];

		if (any(write_every) == 0)
			origin_write(origin);
		if (any(learn_every) == 0)
			origin_learn(origin, any(ORIGINS));
		if (any(decode_every) == 0)
			tombstones_complete();
		if (any(kill_every) == 0 && victim->phase != DEAD &&
			(victim->phase != IDLE || victim == &w.sessions[APPLY]))
		{
			session_kill(victim);
			totals.deaths++;
		}
		if (any(4 * kill_every) == 0)
		{
			sessions_crash();
			totals.crashes++;
		}
		node_step(any(client_every) == 0);
	}
	for (int step = 0; !node_is_done() && w.wrong == NULL; step++)
	{
		require(step < MAX_DRAIN_STEPS, "the node is stuck");
		node_step(false);
	}
	check_end();
}

/* Run seeds until one goes wrong, and return the last one that ran. */
static unsigned long
seeds_run(unsigned long seed, unsigned long last)
{
	seed_run(seed);
	while (w.wrong == NULL && seed < last)
		seed_run(++seed);
	return seed;
}

static bool
plants_find(void)
{
	bool all = true;

	for (plant = FIRST_BUG; plant < PLANTS; plant++)
	{
		unsigned long seed = seeds_run(plant == RARE_BUG ? RARE_BUG_SEED : 1, MAX_PLANT_SEEDS);

		printf("%s - parallel: %s (%s), seed %lu: %s\n", w.wrong ? "ok" : "not ok",
			   plants[plant].name, plants[plant].what, seed, w.wrong ? w.wrong : "NOT FOUND");
		all &= w.wrong != NULL;
	}
	return all;
}

int
main(int argc, char **argv)
{
	unsigned long seed;

	if (argc == 2 && strcmp(argv[1], "plants") == 0)
		return !plants_find();
	while (argc == 4 && plant < PLANTS && strcmp(argv[3], plants[plant].name) != 0)
		plant++;
	if (argc < 3 || argc > 4 || plant == PLANTS)
	{
		fprintf(stderr, "usage: parallel FROM TO [NAME] | parallel plants\n");
		return 2;
	}
	seed = seeds_run(strtoul(argv[1], NULL, 10), strtoul(argv[2], NULL, 10));
	if (w.wrong != NULL)
	{
		printf("WRONG: seed %lu: %s\n", seed, w.wrong);
		return 1;
	}
	printf("ok - parallel (%s): seeds %s to %s, %ld parallel commits, %ld not certified, "
		   "%ld failed groups, %ld skipped updates, %ld conflicts, %ld mixed groups, "
		   "%ld careful retries, %ld postponed changes, %ld large commits with %ld conflicts, "
		   "%ld deaths, %ld crashes\n",
		   plants[plant].what, argv[1], argv[2], totals.parallel, totals.uncertified, totals.failed,
		   totals.skipped, totals.conflicts, totals.mixed, totals.careful, totals.postponed,
		   totals.large, totals.large_conflicts, totals.deaths, totals.crashes);
	return 0;
}
