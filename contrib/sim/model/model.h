/*
 * model.h
 *	  What the models have in common that try every order of events: the events that have led to a
 *	  state, and the planted bugs.
 */
#ifndef MODEL_H
#define MODEL_H

#include <stdbool.h>

typedef struct Model
{
	const char *const *plants; /* names of the planted bugs; the first one stands for none */
	int nplants;
	const char *actors[2];   /* what the two numbers of an event stand for */
	bool (*all_right)(void); /* try everything; false: something is wrong */
} Model;

/* The planted bug: an index of Model.plants, 0 = none. */
extern int model_plant;

/*
 * Run a model, or with the argument "plants" look whether it finds each planted bug. Return the
 * exit status.
 */
int model_main(const Model *what, int argc, char **argv);
/* Note the event that leads to the next state. */
void model_event(int depth, const char *event, int first, int second);
/* Print what is wrong, and the events before it, unless a bug is planted. Return false. */
bool model_wrong(const char *what, int depth);

#endif /* MODEL_H */
