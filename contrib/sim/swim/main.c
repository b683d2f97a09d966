/*
 * main.c
 *	  Gossip and failure detection (src/core/p2p_swim.c) in simulated groups.
 *
 * usage: swim [nodes=N] [loss=P] [seed=N] [hours=N] [trace]
 *		  swim plants
 *		  swim bytes
 *
 * Four checks:
 *
 *	  life		nobody takes a living node for dead, although messages are lost, some links are
 *				broken, and one node in ten stalls again and again; hours: of nodes, not of the
 *				group
 *	  death		all others see within 5 s that one node is dead, or two that die together; 7 s in
 *				large groups
 *	  news		news reaches everybody within 7 intervals (99 % of the news), or 11 if messages are
 *				lost or 30 % of the nodes have just died, and hardly any node gets it twice
 *	  traffic	at one row a second, gossip stays within its budget in a mesh and at a spoke, grows
 *				in proportion to the group, and is prompt for a member that waits
 *
 * By default these are groups of 20, 5 or 8, and 10,000 nodes, and a tenth of the messages is lost
 * during the first check. With nodes=N, all groups have N nodes, and traffic is left out. loss=0.3
 * loses 30 % of the messages in the first three checks.
 *
 * With `plants`, one rule of the algorithm is left out at a time, and the harm must show. `bytes`
 * prints a table for contrib/bench/SCALE.md.
 *
 * Exit status: 0 if everything is right, 1 if not.
 */
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "p2p_spread.h"

#include "group.h"
#include "news.h"
#include "random.h"
#include "traffic.h"

#define LENGTH(array) (sizeof(array) / sizeof((array)[0]))

#define HOUR 3600
/* One run of a group lasts this many seconds. */
#define RUN 1000
/* Groups of at least this size also have broken links. */
#define CUT_FROM 8
#define DEATHS 100
#define SEEN_WITHIN_US 5000000
/* More than this number of nodes may take longer. */
#define SMALL 8
#define SEEN_BY_MANY_US 7000000
#define NEWS 100
#define DIED 30
#define ROUNDS 7.0
#define ROUNDS_WITH_LOSS 11.0 /* also of nodes */
#define PAYLOADS 1.05
/* Bytes a second. The rows and the empty replies to PULL need the rest of 25 kB and of 15 kB. */
#define MESH_OF_24 20000
#define SPOKE_OF_50 13500
#define COPIES 1.25

typedef struct Options
{
	int nodes; /* 0 = each check has its own number */
	int loss;  /* percent; -1 = each check has its own */
	uint64_t seed;
	int hours;
	bool trace;
} Options;

/* What happened in groups that were alive. */
typedef struct Life
{
	Setting setting;
	int seconds; /* of nodes */
	int false_deaths;
	int64_t suspicions;
} Life;

static bool
report(bool right, const char *check, const char *result)
{
	printf("%s - %s: %s\n", right ? "ok" : "not ok", check, result);
	return right;
}

/* Let groups live, until their nodes have lived for the given time together. */
static Life
live(const Options *options, Plant plant)
{
	Life life = {.setting = {.nodes = options->nodes != 0 ? options->nodes : 20,
							 .loss = options->loss >= 0 ? options->loss : 10,
							 .stalled = 10,
							 .seconds = RUN,
							 .seed = options->seed,
							 .plant = plant,
							 .trace = options->trace}};

	life.setting.cut = life.setting.nodes >= CUT_FROM;
	for (; life.seconds < options->hours * HOUR; life.setting.seed++)
	{
		Result run = group_run(&life.setting);

		life.false_deaths += run.false_deaths;
		life.suspicions += run.suspicions;
		life.seconds += life.setting.nodes * RUN;
	}
	return life;
}

static bool
check_life(const Options *options)
{
	Life life = live(options, PLANT_NOTHING);
	char result[200];

	snprintf(result, sizeof(result),
			 "%d false deaths in %d seconds of nodes, groups of %d, %d %% loss", life.false_deaths,
			 life.seconds, life.setting.nodes, life.setting.loss);
	return report(life.false_deaths == 0, "life", result);
}

/*
 * Let nodes of many groups die, as many at the same moment as given. Return the longest time until
 * all know.
 */
static int64_t
slowest_death(const Options *options, Plant plant, int nodes, int killed)
{
	Setting setting = {.nodes = nodes,
					   .loss = options->loss >= 0 ? options->loss : 0,
					   .killed = killed,
					   .seed = options->seed,
					   .plant = plant,
					   .trace = options->trace};
	int64_t slowest_us = 0;

	for (int i = 0; i < DEATHS; i++, setting.seed++)
	{
		int64_t time_us = group_run(&setting).slowest_us;

		if (time_us > slowest_us)
			slowest_us = time_us;
	}
	return slowest_us;
}

static bool
check_death(const Options *options, int nodes, int killed)
{
	int64_t slowest_us = slowest_death(options, PLANT_NOTHING, nodes, killed);
	char result[200];

	snprintf(result, sizeof(result),
			 "all see within %.2f s that %d of %d nodes are dead, in %d groups",
			 (double) slowest_us / 1e6, killed, nodes, DEATHS);
	return report(slowest_us <= (nodes <= SMALL ? SEEN_WITHIN_US : SEEN_BY_MANY_US), "death",
				  result);
}

static int
compare_rounds(const void *a, const void *b)
{
	double left = ((const News *) a)->rounds;
	double right = ((const News *) b)->rounds;

	return (left > right) - (left < right);
}

static bool
check_news(const Options *options, int loss, int dead)
{
	Random random = {options->seed};
	int nodes = options->nodes != 0 ? options->nodes : 10000;
	News news[NEWS];
	double payloads = 0;
	double rounds;
	char result[200];

	for (int i = 0; i < NEWS; i++)
	{
		news[i] = news_spread(&random, nodes, loss, dead);
		payloads += news[i].payloads / NEWS;
	}
	qsort(news, NEWS, sizeof(News), compare_rounds);
	rounds = news[NEWS * 99 / 100 - 1].rounds;
	snprintf(
		result, sizeof(result),
		"%.1f intervals (99 %%), %.3f payloads a node, %d nodes, %d %% of them dead, %d %% loss",
		rounds, payloads, nodes, dead, loss);
	return report(rounds <= (loss + dead > 0 ? ROUNDS_WITH_LOSS : ROUNDS) && payloads <= PAYLOADS,
				  "news", result);
}

static bool
check_mesh_traffic(const Options *options)
{
	NodeTraffic small = traffic_run(&(Load) {SHAPE_MESH, 12, 1, false, options->seed}).other;
	NodeTraffic large = traffic_run(&(Load) {SHAPE_MESH, 24, 1, false, options->seed}).other;
	char result[200];

	snprintf(
		result, sizeof(result),
		"a mesh node gets %.1f kB/s of 12 and %.1f of 24, each state %.2f times, within %.2f s",
		small.received / 1000, large.received / 1000, large.copies, (double) large.delay_us / 1e6);
	return report(large.received <= MESH_OF_24 &&
					  large.received / 23 <= 1.1 * small.received / 11 && large.copies <= COPIES &&
					  large.delay_us <= 2 * P2P_SPREAD_DELAY_US,
				  "traffic", result);
}

/* States reach the spoke that waits without a pause at the hubs. The other spokes ask for them. */
static bool
check_spoke_traffic(const Options *options)
{
	NodeTraffic spoke = traffic_run(&(Load) {SHAPE_SPOKES, 50, 1, false, options->seed}).other;
	Traffic waiting = traffic_run(&(Load) {SHAPE_SPOKES, 12, 1, true, options->seed});
	char result[200];

	snprintf(result, sizeof(result),
			 "a spoke of 50 gets %.1f kB/s, each state %.2f times, within %.2f s; if one of 12 "
			 "waits, it gets them within %.2f s, and the others %.2f times",
			 spoke.received / 1000, spoke.copies, (double) spoke.delay_us / 1e6,
			 (double) waiting.last.delay_us / 1e6, waiting.other.copies);
	return report(spoke.received <= SPOKE_OF_50 && spoke.copies <= COPIES &&
					  spoke.delay_us <= 6 * P2P_SPREAD_DELAY_US &&
					  waiting.last.delay_us <= 3 * P2P_SPREAD_DELAY_US &&
					  waiting.other.copies <= COPIES,
				  "traffic", result);
}

/*
 * Leave out one rule after the other. Each must cause a false or late death, or more false
 * suspicions.
 */
static bool
check_plants(Options options)
{
	static const char *const names[N_PLANTS] = {"nothing",         "no_health",      "no_nacks",
												"short_suspicion", "long_suspicion", "no_buddy",
												"no_helpers",      "no_defence"};
	int64_t suspicions = live(&options, PLANT_NOTHING).suspicions;
	bool right = true;

	for (Plant plant = PLANT_NOTHING + 1; plant < N_PLANTS; plant++)
	{
		Life life = live(&options, plant);
		int64_t one_us = slowest_death(&options, plant, 5, 1);
		int64_t two_us = slowest_death(&options, plant, 8, 2);
		char result[200];

		snprintf(result, sizeof(result),
				 "%d false deaths, %+.0f %% suspicions, deaths seen within %.2f s and %.2f s",
				 life.false_deaths, 100.0 * (double) life.suspicions / (double) suspicions - 100,
				 (double) one_us / 1e6, (double) two_us / 1e6);
		right &= report(life.false_deaths > 0 || life.suspicions > suspicions * 11 / 10 ||
							one_us > SEEN_WITHIN_US || two_us > SEEN_WITHIN_US,
						names[plant], result);
	}
	return right;
}

/* Print what gossip costs, as a table in Markdown. */
static void
bytes_print(void)
{
	static const int sizes[] = {6, 12, 24, 50};
	static const int rows[] = {0, 1, 1000};
	static const struct
	{
		const char *name;
		Shape shape;
		bool is_hub;
	} lines[] = {{"mesh", SHAPE_MESH, false},
				 {"hub", SHAPE_SPOKES, true},
				 {"spoke", SHAPE_SPOKES, false},
				 {"ring", SHAPE_RING, false}};

	printf("| nodes | node | idle, in | out | 1 row/s, in | out | 1000 rows/s, in | out | copies | "
		   "delay, s |\n| ---: | --- | ---: | ---: | ---: | ---: | ---: | ---: | ---: | ---: |\n");
	for (size_t size = 0; size < LENGTH(sizes); size++)
	{
		for (size_t line = 0; line < LENGTH(lines); line++)
		{
			NodeTraffic seen;

			printf("| %d | %s |", sizes[size], lines[line].name);
			for (size_t i = 0; i < LENGTH(rows); i++)
			{
				Traffic all =
					traffic_run(&(Load) {lines[line].shape, sizes[size], rows[i], false, 1});

				seen = lines[line].is_hub ? all.hub : all.other;
				printf(" %.1f | %.1f |", seen.received / 1000, seen.sent / 1000);
			}
			printf(" %.2f | %.1f |\n", seen.copies, (double) seen.delay_us / 1e6);
		}
	}
}

static Options
read_options(int argc, char **argv)
{
	Options options = {.loss = -1, .seed = 1, .hours = 10};

	for (int i = 1; i < argc; i++)
	{
		const char *value = strchr(argv[i], '=');

		value = value == NULL ? "" : value + 1;
		if (strncmp(argv[i], "nodes=", 6) == 0)
			options.nodes = atoi(value);
		else if (strncmp(argv[i], "loss=", 5) == 0)
			options.loss = (int) (atof(value) * 100 + 0.5);
		else if (strncmp(argv[i], "seed=", 5) == 0)
			options.seed = strtoull(value, NULL, 10);
		else if (strncmp(argv[i], "hours=", 6) == 0)
			options.hours = atoi(value);
		else if (strcmp(argv[i], "trace") == 0)
			options.trace = true;
		else
		{
			fprintf(stderr,
					"usage: swim [nodes=N] [loss=P] [seed=N] [hours=N] [trace] | plants | bytes\n");
			exit(2);
		}
	}
	if (options.nodes == 1 || options.nodes < 0 || options.loss > 90)
	{
		fprintf(stderr,
				"swim: a group has at least 2 nodes, and at most 90 %% of the messages are lost\n");
		exit(2);
	}
	return options;
}

int
main(int argc, char **argv)
{
	Options options;
	bool right = true;

	if (argc == 2 && strcmp(argv[1], "plants") == 0)
		return check_plants((Options) {.loss = -1, .seed = 1, .hours = 20}) ? 0 : 1;
	if (argc == 2 && strcmp(argv[1], "bytes") == 0)
	{
		bytes_print();
		return 0;
	}
	options = read_options(argc, argv);
	if (options.nodes <= P2P_MAX_MEMBERS)
	{
		right &= check_life(&options);
		right &= check_death(&options, options.nodes != 0 ? options.nodes : 5, 1);
		if (options.nodes == 0)
			right &= check_death(&options, 8, 2);
	}
	if (options.nodes == 0)
	{
		right &= check_mesh_traffic(&options);
		right &= check_spoke_traffic(&options);
	}
	if (options.loss < 0)
	{
		right &= check_news(&options, 0, 0);
		right &= check_news(&options, 0, DIED);
	}
	right &= check_news(&options, options.loss >= 0 ? options.loss : 30, 0);
	return right ? 0 : 1;
}
