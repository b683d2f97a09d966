/*
 * main.c
 *	  Gossip and failure detection (src/core/p2p_swim.c) in simulated groups.
 *
 * usage: swim [nodes=N] [loss=P] [seed=N] [hours=N] [trace]
 *		  swim plants
 *
 * Three checks:
 *
 *	  life		nobody takes a living node for dead, although messages are lost, some links are
 *				broken, and one node in ten stalls again and again; hours: of nodes, not of the
 *				group
 *	  death		all others see within 5 s that one node is dead, or two that die together; 7 s in
 *				large groups
 *	  news		news reaches everybody within 7 intervals (99 % of the news), or 11 if messages are
 *				lost or 30 % of the nodes have just died, and hardly any node gets it twice
 *
 * By default these are groups of 20, 5 or 8, and 10,000 nodes, and a tenth of the messages is lost
 * during the first check. With nodes=N, all groups have N nodes. loss=0.3 loses 30 % of the
 * messages everywhere.
 *
 * With `plants`, one rule of the algorithm is left out at a time, and the harm must show.
 *
 * Exit status: 0 if everything is right, 1 if not.
 */
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "p2p_types.h"

#include "group.h"
#include "news.h"
#include "random.h"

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
			fprintf(stderr, "usage: swim [nodes=N] [loss=P] [seed=N] [hours=N] [trace] | plants\n");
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
	options = read_options(argc, argv);
	if (options.nodes <= P2P_MAX_MEMBERS)
	{
		right &= check_life(&options);
		right &= check_death(&options, options.nodes != 0 ? options.nodes : 5, 1);
		if (options.nodes == 0)
			right &= check_death(&options, 8, 2);
	}
	if (options.loss < 0)
	{
		right &= check_news(&options, 0, 0);
		right &= check_news(&options, 0, DIED);
	}
	right &= check_news(&options, options.loss >= 0 ? options.loss : 30, 0);
	return right ? 0 : 1;
}
