/*
 * scenes.h
 *	  Short histories that random statements seldom produce.
 */
#ifndef INTEGRITY_SCENES_H
#define INTEGRITY_SCENES_H

#include "state.h"

constexpr int MAX_FIRST_ROWS = 2;
constexpr int MAX_CUES = 10; /* with NO_CUE at the end */

typedef enum CueKind
{
	NO_CUE,
	WRITES,
	WRITES_UNCHECKED, /* with the triggers off */
	APPLIES,          /* all that is ready, without a walk or scan */
	RESTS,            /* the same with them; then it forgets stable versions */
	ENDS_EXEMPTION    /* of the first foreign key */
} CueKind;

/* What a node does next. An update sets the columns of Change.writes. */
typedef struct Cue
{
	int node;
	CueKind kind;
	Change change;
} Cue;

typedef struct Scene
{
	Schema schema;
	Change first_rows[MAX_FIRST_ROWS];
	Cue cues[MAX_CUES];
} Scene;

const Scene *scene_draw(void);

#endif /* INTEGRITY_SCENES_H */
