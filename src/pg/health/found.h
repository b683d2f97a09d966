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

typedef struct RpFound
{
	P2pFinding finding;
	/* What other nodes do not get; each may be NULL. */
	char *more;   /* in the detail of its kind */
	char *detail; /* in place of the texts of its kind */
	char *hint;   /* in place of the hint of its kind */
} RpFound;

/* One run of the checks. */
typedef struct RpCheckup
{
	/*
	 * For rp_finding(&checkup->out, ...): a finding with a text that only this node can write.
	 * Other nodes get only the name of the check, so prefer rp_found(). Must be the first field.
	 */
	RpFindings out;
	RpNode *node;
	const RpNodeView *view; /* taken when the run began */
	MemoryContext memory;   /* of the findings */
	List *found;            /* of RpFound */
	/* The detail that is shown if the check finds nothing. A check may replace this text. */
	const char *fine;
} RpCheckup;

/* What a check knows about a finding; what it leaves out is zero. */
typedef struct RpFacts
{
	const char *a; /* names; core/p2p_finding.h says which */
	const char *b;
	int64 number1;
	int64 number2;
	TimestampTz since;    /* 0: since this node first found it */
	P2pSeverity severity; /* 0: that of the kind */
	const char *more;     /* appended to the detail on this node, where its text has {more} */
	const char *hint;     /* on this node, in place of the hint of the kind */
} RpFacts;

/*
 * Start a run without findings. view is what the checks see; all findings are allocated in memory.
 */
void rp_checkup_begin(RpCheckup *checkup, RpNode *node, const RpNodeView *view,
					  MemoryContext memory);

/* Add a finding. */
void rp_found(RpCheckup *checkup, P2pFindingCode code, RpFacts facts);

/* Return ": text" for RpFacts.more, or NULL if there is no text. */
const char *rp_because(const char *text);

/* Is the member in this slot a current member other than this node? */
bool rp_is_peer(const RpNodeView *view, int slot);

#endif /* RP_HEALTH_FOUND_H */
