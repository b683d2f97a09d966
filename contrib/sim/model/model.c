/*
 * model.c
 *	  What the models have in common that try every order of events.
 */
#include "model.h"

#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#define MAX_DEPTH 400

int model_plant = 0;

static const Model *model;
static struct
{
	const char *event;
	int actors[2];
} path[MAX_DEPTH];

void
model_event(int depth, const char *event, int first, int second)
{
	if (depth >= MAX_DEPTH)
	{
		fprintf(stderr, "too many events\n");
		exit(2);
	}
	path[depth].event = event;
	path[depth].actors[0] = first;
	path[depth].actors[1] = second;
}

bool
model_wrong(const char *what, int depth)
{
	if (model_plant != 0)
		return false;
	printf("WRONG: %s\n", what);
	for (int i = 0; i < depth; i++)
		printf("  %s: %s %d, %s %d\n", path[i].event, model->actors[0], path[i].actors[0],
			   model->actors[1], path[i].actors[1]);
	return false;
}

int
model_main(const Model *what, int argc, char **argv)
{
	int missed = 0;

	model = what;
	if (argc < 2 || strcmp(argv[1], "plants") != 0)
		return model->all_right() ? 0 : 1;
	for (model_plant = 1; model_plant < model->nplants; model_plant++)
	{
		bool found = !model->all_right();

		printf("%s - %s\n", found ? "ok" : "not ok", model->plants[model_plant]);
		missed += !found;
	}
	return missed > 0;
}
