/*
 * finding_hints.h
 *	  The program's hints for the findings of health().
 */
#ifndef CLI_FINDING_HINTS_H
#define CLI_FINDING_HINTS_H

#include "postgres_fe.h"

typedef struct FindingHint
{
	const char *text;
	/* node_name may be an unreachable member, and not the node that has reported the finding */
	bool is_about_absence;
} FindingHint;

/* Return the hint for a hint_code of health(), or NULL if the program has none of its own. */
const FindingHint *finding_hint(long code);

#endif /* CLI_FINDING_HINTS_H */
