/*
 * lasting.c
 *	  Reports the CRITICAL findings that last, and their end, as events.
 *
 * So the event log also has the rare faults that no subject reports itself. Short ones are left
 * out: during each election, for example, all nodes find that they have no leader.
 */
#include "postgres.h"

#include "health/kinds.h"
#include "health/lasting.h"
#include "node/status/events.h"

#define LASTING_US (10 * USECS_PER_SEC)

/* The findings whose beginning is reported, and whose end is not. */
static P2pReport ongoing;

/* The text is the one that other nodes show, which quotes no row. */
static void
finding_report(RpNode *node, RpEventKind kind, const P2pFinding *finding)
{
	rp_event_report(node, (RpEvent) {kind}, "health() on node \"%s\" %s: %s",
					rp_member_name(node, RP_SELF),
					kind == RP_EVENT_CRITICAL ? "finds" : "no longer finds",
					rp_kind_text(rp_kind(finding->code)->detail, finding, NULL));
}

void
rp_lasting_report(RpNode *node, const P2pReport *report)
{
	TimestampTz now = GetCurrentTimestamp();
	uint32 kept = 0;

	for (uint32 i = 0; i < ongoing.n; i++)
	{
		if (p2p_report_find(report, &ongoing.findings[i]) != NULL)
			ongoing.findings[kept++] = ongoing.findings[i];
		else
			finding_report(node, RP_EVENT_RESOLVED, &ongoing.findings[i]);
	}
	ongoing.n = kept;
	for (const P2pFinding *finding = report->findings; finding < report->findings + report->n;
		 finding++)
	{
		/* apply reports its failures itself, with their cause */
		if (finding->severity != P2P_SEVERITY_CRITICAL || now - finding->since < LASTING_US ||
			finding->code == P2P_FOUND_APPLY_FAILS || p2p_report_find(&ongoing, finding) != NULL ||
			ongoing.n == P2P_MAX_FINDINGS)
			continue;
		ongoing.findings[ongoing.n++] = *finding;
		finding_report(node, RP_EVENT_CRITICAL, finding);
	}
}
