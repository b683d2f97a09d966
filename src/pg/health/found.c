/*
 * found.c
 *	  The findings of this node, as its checks collect them.
 *
 * Most checks see only that something is wrong, not since when. So the health worker keeps its last
 * findings in shared memory, and a repeated finding keeps its original time.
 */
#include "postgres.h"

#include "mb/pg_wchar.h"

#include "health/found.h"
#include "health/kinds.h"

/* Copy a name, truncated between two characters if it is too long. */
static void
name_copy(char *to, const char *from)
{
	int length;

	if (from == NULL)
		return;
	length = pg_mbcliplen(from, (int) strlen(from), P2P_FINDING_NAME_SIZE - 1);
	memcpy(to, from, length);
}

/* Return since when this node has had a finding. */
static TimestampTz
first_found_at(const RpNodeView *view, const P2pFinding *finding)
{
	const P2pFinding *last = p2p_report_find(&view->health.report, finding);

	return last != NULL ? last->since : view->now;
}

/* Keep a finding in free text: RpFindings.keep. */
static void
text_keep(RpFindings *out, const char *status, const char *detail, const char *hint)
{
	RpHealthRun *run = (RpHealthRun *) out;
	RpFound *found;

	rp_found(run, P2P_FOUND_OTHER,
			 (RpFacts) {.a = out->check,
						.severity = strcmp(status, CRITICAL_STATUS) == 0 ? P2P_SEVERITY_CRITICAL
																		 : P2P_SEVERITY_WARNING});
	found = llast(run->found);
	found->detail = MemoryContextStrdup(run->memory, detail);
	found->hint = hint == NULL ? NULL : MemoryContextStrdup(run->memory, hint);
}

void
rp_health_run_begin(RpHealthRun *run, RpNode *node, const RpNodeView *view, MemoryContext memory)
{
	memset(run, 0, sizeof(*run));
	run->out.keep = text_keep;
	run->node = node;
	run->view = view;
	run->memory = memory;
}

void
rp_found(RpHealthRun *run, P2pFindingCode code, RpFacts facts)
{
	MemoryContext old = MemoryContextSwitchTo(run->memory);
	RpFound *found = palloc0(sizeof(RpFound));
	P2pFinding *finding = &found->finding;

	Assert(rp_kind((uint16) code) != NULL);
	finding->code = (uint16) code;
	finding->severity =
		(uint8) (facts.severity != 0 ? facts.severity : rp_kind(finding->code)->severity);
	finding->numbers[0] = facts.number1;
	finding->numbers[1] = facts.number2;
	name_copy(finding->names[0], facts.a);
	name_copy(finding->names[1], facts.b);
	finding->since = facts.since != 0 ? facts.since : first_found_at(run->view, finding);
	found->more = facts.more == NULL ? NULL : pstrdup(facts.more);
	found->hint = facts.hint == NULL ? NULL : pstrdup(facts.hint);
	run->found = lappend(run->found, found);
	MemoryContextSwitchTo(old);
}

const char *
rp_because(const char *text)
{
	return text == NULL || text[0] == '\0' ? NULL : psprintf(": %s", text);
}

bool
rp_is_peer(const RpNodeView *view, int slot)
{
	return slot != RP_SELF && view->members[slot].m.status == RP_MEMBER_ADMITTED;
}
