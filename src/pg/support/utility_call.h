/*
 * utility_call.h
 *	  A utility statement on its way through our ProcessUtility hook.
 *
 * The hook consists of steps, which utility_steps.c lists for each type. Each step runs inside
 * the one before it. So a step can work before and after the statement, and can catch its errors.
 */
#ifndef RP_SUPPORT_UTILITY_CALL_H
#define RP_SUPPORT_UTILITY_CALL_H

#include "postgres.h"

#include "tcop/utility.h"

typedef struct RpUtilityCall RpUtilityCall;

/*
 * One step of our ProcessUtility hook; see utility_steps.c. A step must call rp_utility_continue()
 * exactly once, unless it raises an ERROR first.
 */
typedef void (*RpUtilityStep)(RpUtilityCall *call);

/*
 * The arguments of ProcessUtility(), as the steps of our hook pass them on. Each step has its own
 * copy, and may replace `planned`.
 */
struct RpUtilityCall
{
	PlannedStmt *planned;
	const char *query;
	bool read_only_tree;
	ProcessUtilityContext context;
	ParamListInfo params;
	QueryEnvironment *environment;
	DestReceiver *dest;
	QueryCompletion *completion;
	const RpUtilityStep *remaining; /* the steps that have yet to run */
};

/* Run the remaining steps of our ProcessUtility hook. The last step executes the statement. */
static inline void
rp_utility_continue(const RpUtilityCall *call)
{
	RpUtilityCall inner = *call;

	inner.remaining++;
	call->remaining[0](&inner);
}

#endif /* RP_SUPPORT_UTILITY_CALL_H */
