/*
 * found.h
 *	  The findings of this node, as its checks collect them.
 */
#ifndef RP_HEALTH_FOUND_H
#define RP_HEALTH_FOUND_H

#include "postgres.h"

#include "nodes/pg_list.h"

#include "health/findings.h"
#include "membership/node_view.h"

#include "p2p_finding.h"

/* One finding of this node. Only the field `finding` is sent to other nodes. */
typedef struct RpFound
{
	P2pFinding finding;
	/* The next three texts are shown on this node only. Each may be NULL. */
	char *more;   /* replaces {more} in the standard detail (kinds.h) */
	char *detail; /* replaces the standard texts for the finding's code */
	char *hint;   /* replaces the standard hint */
} RpFound;

/* The state of one run of the health checks, with the findings so far. */
typedef struct RpHealthRun
{
	/*
	 * Pass this to rp_finding() to add a finding in free text. Other nodes get only the name of the
	 * check for a finding in free text, so prefer rp_found(). Must be the first field.
	 */
	RpFindings out;
	RpNode *node;
	const RpNodeView *view; /* copy of the node's shared state, taken when the run began */
	MemoryContext memory;   /* context in which the findings are allocated */
	List *found;            /* RpFound *: the findings so far */
	/* The detail that is shown if the check finds nothing. A check may replace this text. */
	const char *fine;
} RpHealthRun;

/* The details of a finding, which a check passes to rp_found(). Unused fields are zero. */
typedef struct RpFacts
{
	const char *a; /* a and b are names; core/p2p_finding.h says what they mean for each code */
	const char *b;
	int64 number1;
	int64 number2;
	TimestampTz since;    /* when the problem began; 0 = when this node first found it */
	P2pSeverity severity; /* 0 = the default severity for the finding's code */
	const char *more;     /* replaces {more} in the detail, on this node only */
	const char *hint;     /* replaces the standard hint, on this node only */
} RpFacts;

/*
 * Initialize *run for a run of the health checks. The checks read the node's state from `view`.
 * All findings are allocated in the context `memory`.
 */
void rp_health_run_begin(RpHealthRun *run, RpNode *node, const RpNodeView *view,
						 MemoryContext memory);

/* Add a finding with this code to run->found. The strings in facts are copied. */
void rp_found(RpHealthRun *run, P2pFindingCode code, RpFacts facts);

/*
 * Return text with ": " before it, palloc'd, for use as RpFacts.more. Returns NULL if text is NULL
 * or empty.
 */
const char *rp_because(const char *text);

/* Return whether the member in `slot` is a current member other than this node. */
bool rp_is_peer(const RpNodeView *view, int slot);

#endif /* RP_HEALTH_FOUND_H */
