/*
 * main.c
 *	  All histories of a few transactions on a few keys, tried one by one with the object code that
 *	  the server runs.
 *
 * usage: exhaustive [ops=N] [keys=N] [only=setting] [claims] [part=K/N]
 *				 [plants | plant=name [-v]]
 *
 * histories.c says which histories there are. Each is played at every node, in every schedule
 * (node.c). Whenever no work is left, the rows must be what the rules (rules.c) say for the
 * transactions applied so far. So all nodes are equal in the end.
 *
 * With `part=K/N`, only the Kth of N parts of the histories of full length is tried, if there are
 * too many for one run. The part of a history depends on its mixed number, so each part is a fair
 * sample, and parts 1 to N together are all histories. The shorter histories are tried each time.
 *
 * With `claims`, apply locks a key without a row like a row, and waits for local deletes before it
 * judges. Then there are no follow-ups. The server does this if a result can depend on more than
 * the winner (custom functions, max, min). Without `claims`, a row is computed again after a local
 * write. That is correct only if the list of such keys is never lost.
 *
 * Exit status: 0 if everything is right (with plants: each was found), 1 if not, with the history,
 * 2 for wrong usage.
 */
#include <stdio.h>
#include <string.h>
#include <time.h>

#include "histories.h"
#include "node.h"
#include "plants.h"
#include "settings.h"

/*
 * Return the number of keys for a setting. If keys do not affect each other, one is enough (see
 * histories.c).
 */
static int
setting_keys(const Setting *chosen, int ops)
{
	if (chosen->unique)
		return 1 + chosen->unique_columns;
	return ops <= 3 ? 2 : 1;
}

/* Try all histories of a setting, the shortest first. keys = 0 means setting_keys(). */
static bool
setting_try(const Setting *chosen, int ops, int keys)
{
	static History history;
	clock_t start = clock();
	bool right = true;

	setting = chosen;
	longest = ops;
	n_keys = keys > 0 ? keys : setting_keys(chosen, ops);
	memset(&counts, 0, sizeof counts);
	for (int n = 1; n <= ops && right; n++)
		for (int old = 0; old < 2 && right; old++)
		{
			history.n = n;
			history.old_rows = old != 0;
			right = histories_try(&history);
		}
	if (plant == NOTHING || verbose)
		printf("%-26s %d ops, %d keys: %10lu histories, %12lu states, %11lu ends, %7.1f s: %s\n",
			   setting->name, ops, n_keys, counts.histories, counts.states, counts.ends,
			   (double) (clock() - start) / CLOCKS_PER_SEC, right ? "right" : "WRONG");
	if (counts.histories < counts.made)
		printf("%-26s of %lu histories: part %u of %u of those of %d ops\n", "", counts.made, part,
			   parts, ops);
	fflush(stdout);
	return right;
}

/* Try one setting, or all if only is NULL. Return how many are wrong. */
static int
settings_try(const char *only, int ops, int keys)
{
	int wrong = 0;

	for (int i = 0; i < n_settings; i++)
		if (only == NULL ? !settings[i].refused : strcmp(only, settings[i].name) == 0)
			wrong += !setting_try(&settings[i], ops, keys);
	return wrong;
}

/* Return whether the planted bug is found in this setting. */
static bool
plant_is_found_in(const Setting *chosen, int ops, int keys)
{
	if (setting_try(chosen, ops, keys))
		return false;
	printf("ok - %s: found in %s with %d operations on %d keys, history %lu\n", plant_names[plant],
		   chosen->name, ops, n_keys, counts.histories);
	fflush(stdout);
	return true;
}

/*
 * Return whether the planted bug is found: in the setting that plant_places names, or else in any,
 * with the shortest histories first.
 */
static bool
plant_is_found(void)
{
	static const struct
	{
		int ops;
		int keys;
	} sizes[] = {{2, 2}, {2, 3}, {3, 2}, {3, 3}};
	const char *name = plant_places[plant].setting;

	for (int i = 0; i < n_settings; i++)
		if (name != NULL && strcmp(name, settings[i].name) == 0 &&
			plant_is_found_in(&settings[i], plant_places[plant].ops, plant_places[plant].keys))
			return true;
	for (int size = 0; name == NULL && size < (int) (sizeof sizes / sizeof sizes[0]); size++)
		for (int i = 0; i < n_settings; i++)
			if (!settings[i].refused && (sizes[size].keys < 3 || settings[i].unique) &&
				plant_is_found_in(&settings[i], sizes[size].ops, sizes[size].keys))
				return true;
	printf("not ok - %s: not found\n", plant_names[plant]);
	return false;
}

static int
usage_print(void)
{
	fprintf(stderr,
			"usage: exhaustive [ops=1..%d] [keys=1..%d] [only=setting] [claims]"
			" [part=K/N] [plants | plant=name [-v]]\nsettings:",
			MAX_TXNS, MAX_KEYS);
	for (int i = 0; i < n_settings; i++)
		fprintf(stderr, " %s", settings[i].name);
	fprintf(stderr, "\nplants:\n");
#define PLANT_USAGE(name, text) fprintf(stderr, "  %-24s %s\n", #name, text);
	PLANTS(PLANT_USAGE)
#undef PLANT_USAGE
	return 2;
}

int
main(int argc, char **argv)
{
	const char *only = NULL;
	bool plants = false;
	int ops = 3;
	int keys = 0;
	int missed = 0;

	for (int i = 1; i < argc; i++)
	{
		if (sscanf(argv[i], "ops=%d", &ops) == 1 || sscanf(argv[i], "keys=%d", &keys) == 1 ||
			sscanf(argv[i], "part=%u/%u", &part, &parts) == 2)
			continue;
		if (strncmp(argv[i], "only=", 5) == 0)
			only = argv[i] + 5;
		else if (strcmp(argv[i], "claims") == 0)
			claims = true;
		else if (strcmp(argv[i], "-v") == 0)
			verbose = true;
		else if (strcmp(argv[i], "plants") == 0)
			plants = true;
		else if (strncmp(argv[i], "plant=", 6) != 0 ||
				 (plant = plant_by_name(argv[i] + 6)) == N_PLANTS)
			return usage_print();
	}
	if (ops < 1 || ops > MAX_TXNS || keys < 0 || keys > MAX_KEYS || part < 1 || part > parts)
		return usage_print();
	if (plant != NOTHING && only == NULL)
		return plant_is_found() ? 0 : 1;
	if (!plants)
		return settings_try(only, ops, keys) > 0;
	for (plant = NOTHING + 1; plant < N_PLANTS; plant++)
		missed += !plant_is_found();
	return missed > 0;
}
