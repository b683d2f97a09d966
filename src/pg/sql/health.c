/*
 * health.c
 *	  health(): report everything in the group that needs an operator's attention.
 *
 * The checks of this node run now (health/checks.h). A check that finds nothing returns one row
 * with status OK. Otherwise it returns one row for each finding.
 *
 *	  CRITICAL	Changes are lost, stuck or not captured until somebody acts.
 *	  WARNING	The node works, but something is wrong.
 *	  UNKNOWN	The node cannot tell, and says why.
 *
 * A member that this node cannot reach cannot report that itself. So this finding has the name of
 * that member, and an alert names the node that needs attention.
 *
 * The findings of the other members follow, as this node last received them (health/watch.c). If
 * several members report the same finding about the group, it is one row, which names all of them.
 * A finding of this node is not repeated. So no member can hide what another member has found.
 */
#include "postgres.h"

#include "common/int.h"
#include "fmgr.h"
#include "lib/stringinfo.h"
#include "utils/timestamp.h"

#include "health/checks.h"
#include "health/kinds.h"
#include "membership/members.h"
#include "membership/write_refusal.h"
#include "node/local_node.h"
#include "support/row_builder.h"
#include "support/settings.h"

PG_FUNCTION_INFO_V1(rp_health);

/*
 * Findings of another member are old if nothing newer was heard for this time and
 * replp2p.dead_after.
 */
#define OLD_US (USECS_PER_MINUTE)

/* One row of the result. */
typedef struct HealthRow
{
	const char *check;
	const char *status;
	const char *detail;
	const char *hint;
	uint16 hint_code;  /* the kind whose hint that is, for cli/hints.c; 0 = another text */
	TimestampTz since; /* 0 = unknown, or all is well */
	int slot;          /* of the node that says this */
	const char *about; /* the node that it concerns, if that is another one */
} HealthRow;

static void
put_row(RpRow *out, const RpNodeView *view, const HealthRow *row, int64 heard_us)
{
	rp_row_text(out, row->check);
	rp_row_text(out, row->status);
	rp_row_text(out, row->detail);
	rp_row_text(out, row->hint);
	rp_row_time(out, row->since);
	if (row->about != NULL)
		rp_row_name(out, row->about);
	else
		rp_row_name(out, row->slot < view->nmembers ? view->members[row->slot].m.name : NULL);
	if (row->slot == RP_SELF)
		rp_row_null(out);
	else
		rp_row_interval(out, heard_us);
	rp_row_datum(out, Int32GetDatum(row->hint_code), row->hint_code == 0);
	rp_row_end(out);
}

/* Does the finding say that the member of its first name cannot be reached? */
static bool
is_about_absence(const P2pFinding *finding)
{
	return finding->code == P2P_FOUND_NO_CONTACT || finding->code == P2P_FOUND_NEVER_HEARD ||
		   finding->code == P2P_FOUND_HOLDER_UNREACHABLE;
}

/* Return the name of the member that a finding is about, if it is unreachable; or NULL. */
static const char *
absent_name(const RpNodeView *view, const P2pFinding *finding)
{
	for (int slot = 0; slot < view->nmembers && is_about_absence(finding); slot++)
	{
		if (rp_is_peer(view, slot) && strcmp(view->members[slot].m.name, finding->names[0]) == 0 &&
			rp_view_member_state(view, slot) == RP_STATE_UNREACHABLE)
			return finding->names[0];
	}
	return NULL;
}

/* Add what a check of this node has found, which begins at this place of the list. */
static void
put_own(RpRow *out, const RpHealthRun *run, const RpCheck *check, int first)
{
	HealthRow row = {.check = check->name, .status = "OK", .detail = run->fine, .slot = RP_SELF};

	if (first == list_length(run->found))
		put_row(out, run->view, &row, 0);
	for (int i = first; i < list_length(run->found); i++)
	{
		const RpFound *found = list_nth(run->found, i);
		const RpKind *kind = rp_kind(found->finding.code);
		bool has_special_hint = found->detail != NULL || found->hint != NULL;

		row.status = rp_severity_name(found->finding.severity);
		row.detail = found->detail != NULL
						 ? found->detail
						 : rp_kind_text(kind->detail, &found->finding, found->more);
		row.hint =
			has_special_hint ? found->hint : rp_kind_text(kind->hint, &found->finding, found->more);
		row.hint_code = has_special_hint ? 0 : found->finding.code;
		row.since = found->finding.since;
		row.about = absent_name(run->view, &found->finding);
		put_row(out, run->view, &row, 0);
	}
}

/* The last report of a member that is gone must not advise to evict a member that runs. */
static bool
is_stale(const RpNodeView *view, int slot, const P2pFinding *finding)
{
	return is_about_absence(finding) && rp_view_member_state(view, slot) == RP_STATE_UNREACHABLE;
}

/* Return the same finding of a member, or NULL. */
static const P2pFinding *
member_finding(const RpNodeView *view, int slot, const P2pFinding *finding)
{
	const P2pReport *report = &view->members[slot].state.report;

	if (!rp_is_peer(view, slot) || !view->members[slot].has_state || is_stale(view, slot, finding))
		return NULL;
	return p2p_report_find(report, finding);
}

/*
 * Is there a row that says the same: this node's own, or that of an earlier member, which also
 * names this member?
 */
static bool
is_shown(const RpHealthRun *run, int slot, const P2pFinding *finding)
{
	ListCell *cell;

	foreach(cell, run->found)
	{
		if (p2p_finding_same(&((RpFound *) lfirst(cell))->finding, finding))
			return true;
	}
	for (int earlier = RP_SELF + 1; earlier < slot; earlier++)
	{
		if (member_finding(run->view, earlier, finding) != NULL)
			return true;
	}
	return false;
}

/*
 * Add to row the later members that have found the same, and the severity that the worst of them
 * gives it.
 */
static void
name_others(const RpNodeView *view, const P2pFinding *finding, HealthRow *row)
{
	uint8 severity = finding->severity;
	StringInfoData detail;
	int n = 0;

	initStringInfo(&detail);
	appendStringInfoString(&detail, row->detail);
	for (int slot = row->slot + 1; slot < view->nmembers; slot++)
	{
		const P2pFinding *same = member_finding(view, slot, finding);

		if (same == NULL)
			continue;
		appendStringInfo(&detail, "%s %s", n++ == 0 ? "; also found by node" : ",",
						 rp_name_quoted(view->members[slot].m.name));
		severity = Max(severity, same->severity);
	}
	row->detail = detail.data;
	row->status = rp_severity_name(severity);
}

/*
 * Return a time by the clock of another member as this node's clock would show it, if that is
 * known. 0: unknown, or no time at all. Printing that would be an ERROR.
 */
static TimestampTz
time_here(const RpNodeView *view, const RpContact *contact, TimestampTz there)
{
	TimestampTz here;

	if (there == 0 ||
		pg_sub_s64_overflow(there, contact->clock_known ? contact->clock_offset_us : 0, &here) ||
		!IS_VALID_TIMESTAMP(here))
		return 0;
	return Min(here, view->now);
}

/* Write to row what another member has found. */
static void
describe_heard(const RpNodeView *view, const P2pFinding *finding, HealthRow *row)
{
	const RpMember *m = &view->members[row->slot].m;
	const RpKind *kind = rp_kind(finding->code);
	P2pFinding here = *finding;

	here.since = time_here(view, &view->members[row->slot].contact, finding->since);
	row->status = rp_severity_name(finding->severity);
	row->since = here.since;
	row->hint_code = kind != NULL ? finding->code : 0;
	if (kind == NULL)
	{
		row->check = "report";
		row->detail = psprintf(
			"finding %d, which this release of replp2p does not know: %s, %s, " INT64_FORMAT
			", " INT64_FORMAT,
			finding->code, rp_name_quoted(finding->names[0]), rp_name_quoted(finding->names[1]),
			finding->numbers[0], finding->numbers[1]);
		row->hint = psprintf("Call replp2p.health() on node %s.", rp_name_quoted(m->name));
		return;
	}
	row->check = kind->check;
	/* these are about a check, which the member names */
	if (finding->code == P2P_FOUND_OTHER || finding->code == P2P_FOUND_NOT_CHECKED)
		row->check = rp_check_name_find(finding->names[0]) != NULL
						 ? rp_check_name_find(finding->names[0])
						 : "report";
	row->detail = rp_kind_text(kind->detail, &here, NULL);
	row->hint =
		psprintf("On node %s: %s", rp_name_quoted(m->name), rp_kind_text(kind->hint, &here, NULL));
}

/* Add what another member has found, or that it has found nothing. */
static void
put_heard(RpRow *out, const RpHealthRun *run, int slot)
{
	const RpNodeView *view = run->view;
	const RpMemberView *member = &view->members[slot];
	const P2pReport *report = &member->state.report;
	/* if it has said nothing at all: since this node could have heard it */
	int64 heard_us = member->has_state ? view->now_us - member->reported_us
									   : view->now_us - rp_view_started_us(view, RP_WORKER_GOSSIP);
	HealthRow row = {.check = "report", .slot = slot};
	bool is_well = false;

	if (!member->has_state || report->age_s == P2P_NOT_CHECKED)
		row.detail =
			"nothing is known of what this node finds: it is joining, or has just been started";
	else
	{
		heard_us += report->age_s * USECS_PER_SEC;
		if (heard_us > OLD_US + (int64) rp_dead_after_s * USECS_PER_SEC)
			row.detail = "what this node has found is old: it has not said anything newer";
		else if (report->n == 0)
		{
			is_well = true;
			row.detail = "this node has found nothing wrong";
		}
	}
	if (row.detail != NULL)
	{
		row.status = is_well ? "OK" : "UNKNOWN";
		row.hint = is_well ? NULL
						   : psprintf("If this stays, call replp2p.health() on node %s.",
									  rp_name_quoted(member->m.name));
		put_row(out, view, &row, heard_us);
	}
	for (uint32 i = 0; member->has_state && i < report->n; i++)
	{
		const P2pFinding *finding = &report->findings[i];
		const RpKind *kind = rp_kind(finding->code);
		bool common = kind != NULL && kind->common;

		if (is_stale(view, slot, finding) || (common && is_shown(run, slot, finding)))
			continue;
		describe_heard(view, finding, &row);
		row.about = absent_name(view, finding);
		if (common)
			name_others(view, finding, &row);
		put_row(out, view, &row, heard_us);
	}
}

/*
 * SQL: health() -> rows of (check_name, status, detail, hint, since, node_name, heard, hint_code).
 */
Datum
rp_health(PG_FUNCTION_ARGS)
{
	static const RpCheck start = {"ready", rp_check_start, NULL};
	RpNodeView *view = rp_node_view();
	const RpWriteRefusal *refusal;
	RpNode *node;
	RpHealthRun run;
	RpRow out;

	/* In a clone, such as pg_upgrade creates, this raises an ERROR that says so. */
	if (view == NULL && !rp_node_is_recorded() && rp_shared != NULL &&
		(!rp_local_node_is_removed() || rp_local_node_exists_or_rejoins()) &&
		(refusal = rp_write_refusal_now()) != NULL)
		rp_write_refuse(refusal); /* rejoin() was interrupted */
	node = rp_node_required();
	rp_row_begin(&out, fcinfo);
	if (view == NULL)
	{
		view = palloc0(sizeof(RpNodeView));
		view->now = GetCurrentTimestamp();
		rp_health_run_begin(&run, node, view, CurrentMemoryContext);
		rp_check_start(&run);
		put_own(&out, &run, &start, 0);
		return (Datum) 0;
	}
	rp_health_run_begin(&run, node, view, CurrentMemoryContext);

	for (const RpCheck *check = rp_checks; check->name != NULL; check++)
	{
		int first = list_length(run.found);

		rp_check_run(&run, check);
		put_own(&out, &run, check, first);
	}
	for (int slot = 0; slot < run.view->nmembers; slot++)
	{
		/* what an evicted node has heard is old */
		if (rp_is_peer(run.view, slot) && run.view->status != RP_NODE_EVICTED)
			put_heard(&out, &run, slot);
	}
	return (Datum) 0;
}
