/*
 * main.c
 *	  contrib/sim: a whole group in one process. One seeded scheduler drives it, and the object code
 *	  of src/core makes the decisions.
 *
 * A run depends only on its seed, and on the schedule drawn from it. After a violation of an
 * invariant (check.c lists them) the run is repeated with a smaller and smaller schedule, which is
 * then printed.
 *
 *	  sim --seed=N				one seed, with a trace of all events
 *	  sim --seeds=FROM..TO		many seeds; stops at the first violation
 *	  sim --plant=NAME			with a planted bug
 *	  sim --plants				for each planted bug: the seed that finds it
 */
#include <inttypes.h>
#include <stdio.h>
#include <string.h>
#include <time.h>

#include "plants.h"
#include "run.h"
#include "schedule.h"
#include "world.h"

#define MAX_SHRINK_RUNS 3000
#define PLANT_SEEDS 60000

/* Draw the schedule of a seed, and run it. */
static bool
run_seed(uint64_t seed)
{
	world.seed = seed;
	world.fresh = true;
	schedule_make(seed);
	return run_once();
}

/* Print the violation, and the smallest schedule that shows it. */
static void
violation_report(uint64_t seed)
{
	uint32_t runs;

	printf("seed %" PRIu64 ": %s\n", seed, world.violation);
	runs = schedule_shrink(MAX_SHRINK_RUNS);
	(void) run_once();
	printf("shrunk by %u runs: %s\n", runs, world.violation);
	schedule_print();
	printf("replay: make sim SEED=%" PRIu64 "%s%s\n", seed, planted == PLANT_none ? "" : " PLANT=",
		   planted == PLANT_none ? "" : plant_names[planted]);
}

static double
seconds_now(void)
{
	struct timespec now;

	clock_gettime(CLOCK_MONOTONIC, &now);
	return (double) now.tv_sec + (double) now.tv_nsec / 1e9;
}

/* Run seeds until there is a violation. */
static int
run_seeds(uint64_t from, uint64_t to, FILE *progress)
{
	double begun = seconds_now();

	for (uint64_t seed = from; seed <= to; seed++)
	{
		if (!run_seed(seed))
		{
			violation_report(seed);
			return 1;
		}
		if (progress != NULL && (seed - from) % 10000 == 9999)
		{
			fprintf(progress, "seeds %" PRIu64 " to %" PRIu64 " are clean, %.0f s\n", from, seed,
					seconds_now() - begun);
			fflush(progress);
		}
	}
	printf("%" PRIu64 " seeds (%" PRIu64 " to %" PRIu64 ") without a violation, %.1f s; %" PRIu64
		   " steps, %" PRIu64 " transactions applied, %" PRIu64 " conflicts\n",
		   to - from + 1, from, to, seconds_now() - begun, world.steps, world.applied,
		   world.conflicts);
	return 0;
}

/* Test that every planted bug is found. */
static int
run_plants(uint64_t from)
{
	int missed = 0;

	for (uint32_t plant = 1; plant < PLANTS; plant++)
	{
		double begun = seconds_now();
		uint64_t seed = from;

		planted = (Plant) plant;
		while (seed < from + PLANT_SEEDS && run_seed(seed))
			seed++;
		if (seed < from + PLANT_SEEDS)
			printf("%-20s found after %5" PRIu64 " seeds, %5.1f s: %.*s\n", plant_names[plant],
				   seed - from + 1, seconds_now() - begun, 90, world.violation);
		else
			printf("%-20s NOT FOUND in %u seeds, %.1f s (%s)\n", plant_names[plant], PLANT_SEEDS,
				   seconds_now() - begun, plant_texts[plant]);
		fflush(stdout);
		missed += seed == from + PLANT_SEEDS;
	}
	printf("%d of %d planted bugs found\n", PLANTS - 1 - missed, PLANTS - 1);
	return missed != 0;
}

/* Set the ids of the nodes, which never change. */
static void
origins_init(void)
{
	for (uint32_t i = 0; i < MAX_NODES; i++)
	{
		world.origins[i].id.bytes[0] = (uint8_t) (i + 1);
		world.origins[i].epoch = 1;
	}
}

static int
usage_print(void)
{
	fprintf(stderr,
			"usage: sim --seed=N | --seeds=FROM..TO | --plants  [--plant=NAME] [--progress=FILE]\n"
			"planted bugs:\n");
	for (uint32_t i = 1; i < PLANTS; i++)
		fprintf(stderr, "  %-20s %s\n", plant_names[i], plant_texts[i]);
	return 2;
}

int
main(int argc, char **argv)
{
	uint64_t from = 1;
	uint64_t to = 0;
	bool plants = false;
	FILE *progress = NULL;

	origins_init();
	for (int i = 1; i < argc; i++)
	{
		const char *arg = argv[i];

		if (sscanf(arg, "--seeds=%" SCNu64 "..%" SCNu64, &from, &to) == 2)
			continue;
		if (sscanf(arg, "--seed=%" SCNu64, &from) == 1)
		{
			to = from;
			world.verbose = true;
		}
		else if (strcmp(arg, "--plants") == 0)
			plants = true;
		else if (strncmp(arg, "--progress=", 11) == 0)
			progress = fopen(arg + 11, "a");
		else if (strncmp(arg, "--plant=", 8) == 0)
		{
			planted = plant_by_name(arg + 8);
			if (planted == PLANT_none)
				return usage_print();
		}
		else
			return usage_print();
	}
	if (plants)
		return run_plants(from);
	if (to < from)
		return usage_print();
	if (!world.verbose)
		return run_seeds(from, to, progress);
	if (run_seed(from))
	{
		printf("seed %" PRIu64 ": clean after %u ticks\n", from, world.tick);
		return 0;
	}
	world.verbose = false;
	violation_report(from);
	printf("what happens in the shrunk schedule:\n");
	world.verbose = true;
	(void) run_once();
	return 1;
}
