/*
 * views.c
 *	  The functions behind the views stat_*, and stat_reset().
 *
 * Each function copies the node's shared memory (membership/node_view.c) and builds its rows from
 * the copy. Conclusions such as a member's state or lag are drawn in membership/node_view.c, so
 * that health() says the same. In a database that is not a node, the views have no rows.
 *
 * The functions return their columns in the order of sql/replp2p--VERSION.sql. A new column must be
 * the last one, because the library also serves extensions that have not been updated yet
 * (support/row_builder.c).
 */
#include "postgres.h"

#include "catalog/pg_type_d.h"
#include "fmgr.h"
#include "miscadmin.h"
#include "utils/array.h"
#include "utils/timestamp.h"

#include "capture/skipped.h"
#include "log/changelog.h"
#include "membership/node_view.h"
#include "node/names.h"
#include "node/progress/apply_status.h"
#include "node/progress/contacts.h"
#include "node/progress/leadership.h"
#include "node/progress/progress.h"
#include "node/subjects/conflict_counts.h"
#include "node/subjects/flow_state.h"
#include "node/subjects/join_progress.h"
#include "node/subjects/stats.h"
#include "query/catalog.h"
#include "support/error_text.h"
#include "support/row_builder.h"
#include "support/settings.h"

PG_FUNCTION_INFO_V1(rp_get_stat_members);
PG_FUNCTION_INFO_V1(rp_get_stat_lag);
PG_FUNCTION_INFO_V1(rp_get_stat_capture);
PG_FUNCTION_INFO_V1(rp_get_stat_apply);
PG_FUNCTION_INFO_V1(rp_get_stat_links);
PG_FUNCTION_INFO_V1(rp_get_stat_server);
PG_FUNCTION_INFO_V1(rp_get_stat_log);
PG_FUNCTION_INFO_V1(rp_get_stat_join);
PG_FUNCTION_INFO_V1(rp_stat_reset);

static void put_accusers(RpRow *row, const RpNodeView *view, int slot);
static void put_member(RpRow *row, const RpNodeView *view, int slot);
static void put_lag(RpRow *row, const RpNodeView *view, int slot);
static void put_lag_error(RpRow *row, const RpNodeView *view, int slot);
static const char *lag_state(const RpNodeView *view, int slot);
static const char *apply_state_name(RpApplyState state);
static void put_link(RpRow *row, const RpNodeView *view, int slot);
static void put_log(RpRow *row, const RpNodeView *view, int slot, uint64 bytes);

static int64
counter(pg_atomic_uint64 *value)
{
	return (int64) pg_atomic_read_u64(value);
}

/* Add the pid of a worker, NULL if it is not running. */
static void
put_pid(RpRow *row, const RpWorkerEntry *worker)
{
	if (worker->pid == 0)
		rp_row_null(row);
	else
		rp_row_int32(row, (int32) worker->pid);
}

/* stat_members: one row for each member, including former members. */
Datum
rp_get_stat_members(PG_FUNCTION_ARGS)
{
	RpRow row;
	RpNodeView *view = rp_node_view();

	rp_row_begin(&row, fcinfo);
	for (int slot = 0; view != NULL && slot < view->nmembers; slot++)
		if (view->members[slot].m.status != RP_MEMBER_FREE)
			put_member(&row, view, slot);
	return (Datum) 0;
}

/* Return the name of the phase that a member has announced, or NULL if it has announced none. */
static const char *
phase_name(const RpNodeView *view, int slot)
{
	if (slot == RP_SELF)
		return rp_node_status_name(view->status);
	if (view->members[slot].contact.heard_us == 0)
		return NULL;
	switch (view->members[slot].contact.heard_phase)
	{
		case P2P_PHASE_JOINING:
			return "joining";
		case P2P_PHASE_ACTIVE:
			return "active";
		case P2P_PHASE_LEAVING:
			return "leaving";
	}
	return NULL;
}

/* Add the columns from leader to leader_priority. They are null if the group has no leader. */
static void
put_election(RpRow *row, const RpMember *member, int slot)
{
	RpNode *node = rp_node_current(); /* it may have gone since the view was taken */
	RpOutcome *outcome = node != NULL ? rp_outcome(node) : palloc0_object(RpOutcome);
	const P2pConfiguration *config = &outcome->record.config;
	bool is_off = p2p_record_is_off(&outcome->record);
	int priority = -1;

	if (node != NULL && member->status == RP_MEMBER_ADMITTED && !member->is_spoke)
		priority =
			slot == RP_SELF ? rp_leader_priority : (int) (node->leadership->priorities[slot] - 1);
	rp_row_datum(row, BoolGetDatum(rp_leader_slot(node, outcome) == slot), is_off);
	rp_row_datum(row, BoolGetDatum(p2p_voters_have(&config->voters, &member->origin)), is_off);
	rp_row_datum(row, Int64GetDatum((int64) config->term), is_off);
	rp_row_datum(row, Int32GetDatum(priority), is_off || priority < 0);
	pfree(outcome);
}

/* Add how many transactions a member lacks, by its last state. Nobody can ask a spoke itself. */
static void
put_member_lag(RpRow *row, const RpNodeView *view, int slot)
{
	const RpMemberView *member = &view->members[slot];
	uint64 lacks = 0;

	for (int origin = 0; member->has_state && origin < view->nmembers; origin++)
	{
		const RpMember *m = &view->members[origin].m;
		uint64 known = rp_view_known_seq(view, origin);

		if (origin != slot && m->status == RP_MEMBER_ADMITTED)
			lacks += known - Min(known, p2p_vector_get(&member->state.ack, &m->origin));
	}
	rp_row_datum(row, Int64GetDatum((int64) lacks),
				 !member->has_state || member->m.status != RP_MEMBER_ADMITTED);
}

/* Add the row of one member to stat_members. */
static void
put_member(RpRow *row, const RpNodeView *view, int slot)
{
	const RpMember *m = &view->members[slot].m;
	const RpContact *contact = &view->members[slot].contact;
	char id[P2P_ID_TEXT_SIZE];

	p2p_id_to_text(&m->origin.id, id);
	rp_row_name(row, view->members[slot].given_name);
	rp_row_text(row, id);
	rp_row_text(row, rp_member_state_name(rp_view_member_state(view, slot)));
	rp_row_bool(row, slot == RP_SELF);
	rp_row_int32(row, (int32) m->origin.epoch);
	rp_row_text(row, m->dsn);
	rp_row_text(row, phase_name(view, slot));
	rp_row_time(row, rp_view_last_seen(view, slot));
	if (slot == RP_SELF || contact->contact_us == 0 || contact->rtt_us < 0)
		rp_row_null(row);
	else
		rp_row_interval(row, contact->rtt_us);
	if (slot == RP_SELF || !contact->clock_known)
		rp_row_null(row);
	else
		rp_row_interval(row, contact->clock_offset_us);
	if (m->status == RP_MEMBER_LEFT || (m->status == RP_MEMBER_EVICTED && view->cuts_known))
		rp_row_int64(row, (int64) m->left_seq);
	else
		rp_row_null(row);
	if (Max(contact->reads, contact->speaks.newest) == 0)
		rp_row_null(row);
	else
		rp_row_int32(row, contact->reads != 0 ? contact->reads : contact->speaks.newest);
	rp_row_text(row, rp_role_name(m->role));
	rp_row_text(row, slot == RP_SELF                 ? rp_location
					 : view->members[slot].has_state ? view->members[slot].state.location
													 : "");
	rp_row_time(row, rp_view_state_since(view, slot));
	put_accusers(row, view, slot);
	put_election(row, m, slot);
	put_member_lag(row, view, slot);
	rp_row_end(row);
}

/* Add the names of the nodes that cannot reach a member, NULL if there are none. */
static void
put_accusers(RpRow *row, const RpNodeView *view, int slot)
{
	const P2pSwimSuspicion *suspicion = &view->members[slot].swim.suspicion;
	Datum names[P2P_SWIM_ACCUSERS];

	if (suspicion->naccusers == 0 || view->members[slot].m.status != RP_MEMBER_ADMITTED)
	{
		rp_row_null(row);
		return;
	}
	for (int i = 0; i < suspicion->naccusers; i++)
		names[i] = NameGetDatum((const NameData *) view->members[suspicion->accusers[i]].m.name);
	rp_row_datum(row,
				 PointerGetDatum(construct_array(names, suspicion->naccusers, NAMEOID, NAMEDATALEN,
												 false, TYPALIGN_CHAR)),
				 false);
}

/* stat_lag: one row for each origin that may still have changes to apply. */
Datum
rp_get_stat_lag(PG_FUNCTION_ARGS)
{
	RpRow row;
	RpNodeView *view = rp_node_view();

	rp_row_begin(&row, fcinfo);
	for (int slot = 0; view != NULL && slot < view->nmembers; slot++)
	{
		const RpMember *m = &view->members[slot].m;
		const RpOriginProgress *progress = &view->members[slot].progress;

		if (m->status == RP_MEMBER_ADMITTED ||
			(m->status == RP_MEMBER_LEFT && progress->applied_seq < m->left_seq) ||
			(m->status == RP_MEMBER_EVICTED && !view->evictions_are_final))
			put_lag(&row, view, slot);
	}
	return (Datum) 0;
}

/* Add the row of one origin to stat_lag. */
static void
put_lag(RpRow *row, const RpNodeView *view, int slot)
{
	const RpMember *m = &view->members[slot].m;
	const RpOriginProgress *progress = &view->members[slot].progress;
	const RpOriginStatus *applying = &view->members[slot].applying;
	const RpContact *contact = &view->members[slot].contact;
	uint64 known = rp_view_known_seq(view, slot);
	uint64 missing = known - Min(known, progress->applied_seq);
	uint64 each = rp_view_transaction_bytes(view, slot);
	int64 lag_us = rp_view_lag_us(view, slot);
	bool has_source = contact->pull_source > RP_SELF && contact->pull_source < view->nmembers;

	/* members keep asking one another for a dead origin, although none has anything more */
	if (rp_view_member_state(view, slot) == RP_STATE_UNREACHABLE && known <= progress->written_seq)
		has_source = false;
	rp_row_name(row, m->name);
	rp_row_name(row,
				slot != RP_SELF && has_source ? view->members[contact->pull_source].m.name : NULL);
	rp_row_int64(row, (int64) progress->applied_seq);
	rp_row_int64(row, (int64) known);
	rp_row_int64(row, (int64) missing);
	if (missing > 0 && each == 0)
		rp_row_null(row);
	else
		rp_row_int64(row, (int64) (missing * each));
	if (lag_us < 0)
		rp_row_null(row);
	else
		rp_row_interval(row, lag_us);
	rp_row_time(row, progress->applied_stamp);
	rp_row_text(row, lag_state(view, slot));
	put_lag_error(row, view, slot);
	rp_row_int64(row, applying->transactions_applied);
	rp_row_int64(row, applying->changes_applied);
	rp_row_int64(row, applying->conflicts);
	rp_row_time(row, view->stats_reset);
	rp_row_int64(row, contact->arrived_bytes);
	rp_row_end(row);
}

/* Add last_error and last_error_at of an origin: those of apply, or else those of the link. */
static void
put_lag_error(RpRow *row, const RpNodeView *view, int slot)
{
	const RpOriginStatus *applying = &view->members[slot].applying;
	const RpContact *contact = &view->members[slot].contact;

	if (applying->blocked_us != 0)
	{
		rp_row_text(row, rp_view_blocker_text(view, applying));
		rp_row_time(row, rp_view_time(view, applying->blocked_us));
	}
	else if (applying->error.message[0] != '\0')
	{
		rp_row_text(row, applying->error.message);
		rp_row_time(row, applying->error.at);
	}
	else
	{
		const char *error = rp_view_link_error(contact);

		rp_row_text(row, error);
		rp_row_time(row, error[0] == '\0' ? 0 : rp_view_time(view, contact->link_error_us));
	}
}

/* Can this node get what it lacks of an origin? If it lacks nothing: what comes next? */
static bool
can_be_supplied(const RpNodeView *view, int slot)
{
	const RpMember *m = &view->members[slot].m;
	const RpOriginProgress *progress = &view->members[slot].progress;
	const RpContact *contact = &view->members[slot].contact;
	bool lacks_some = rp_view_known_seq(view, slot) > progress->written_seq;

	if (contact->connected || !lacks_some)
		return contact->connected || contact->pull_source >= 0;
	for (int i = RP_SELF + 1; i < view->nmembers; i++)
	{
		const RpMemberView *member = &view->members[i];

		if (member->contact.connected && member->has_state &&
			p2p_vector_get(&member->state.stored, &m->origin) > progress->written_seq)
			return true;
	}
	return false;
}

/*
 * Return the state of an origin's changes here. If everything that is stored here is applied, the
 * state of apply says nothing about the rest: "disconnected" means that no member can supply it.
 */
static const char *
lag_state(const RpNodeView *view, int slot)
{
	const RpMember *m = &view->members[slot].m;
	const RpOriginProgress *progress = &view->members[slot].progress;
	const RpOriginStatus *applying = &view->members[slot].applying;
	const RpContact *contact = &view->members[slot].contact;
	bool has_begun = progress->written_parts > 0 || contact->arrived_bytes > 0;

	if (slot == RP_SELF)
		return apply_state_name(RP_APPLY_IDLE);
	if (m->paused)
		return apply_state_name(RP_APPLY_PAUSED);
	if (progress->written_seq > progress->applied_seq)
		return view->workers[RP_WORKER_APPLY].pid == 0 ? apply_state_name(RP_APPLY_ERROR)
													   : apply_state_name(applying->state);
	/* an origin can push its changes while this node has no link to it */
	if (!can_be_supplied(view, slot) && !(has_begun && contact->wants_push))
		return "disconnected";
	return has_begun && applying->state == RP_APPLY_IDLE ? "receiving"
														 : apply_state_name(applying->state);
}

/* Return the name of a state of apply, as the views show it. */
static const char *
apply_state_name(RpApplyState state)
{
	static const char *const names[] = {
		[RP_APPLY_IDLE] = "idle",  [RP_APPLY_APPLYING] = "applying", [RP_APPLY_WAITING] = "waiting",
		[RP_APPLY_HELD] = "held",  [RP_APPLY_PAUSED] = "paused",     [RP_APPLY_BLOCKED] = "blocked",
		[RP_APPLY_ERROR] = "error"};

	return names[state];
}

/* stat_capture: one row. */
Datum
rp_get_stat_capture(PG_FUNCTION_ARGS)
{
	RpRow row;
	RpNodeView *view = rp_node_view();
	RpNodeStats *stats;
	const RpWorkerEntry *worker;
	char slot_name[NAMEDATALEN];

	rp_row_begin(&row, fcinfo);
	if (view == NULL)
		return (Datum) 0;

	stats = rp_node_required()->stats;
	worker = &view->workers[RP_WORKER_CAPTURE];
	rp_slot_name(view->dboid, slot_name, sizeof(slot_name));

	put_pid(&row, worker);
	rp_row_name(&row, slot_name);
	rp_row_bool(&row, view->capture.ready);
	rp_row_lsn(&row, view->capture.captured_lsn);
	rp_row_lsn(&row, view->capture.confirmed_lsn);
	rp_row_int64(&row,
				 view->nmembers > 0 ? (int64) view->members[RP_SELF].progress.captured_seq : 0);
	rp_row_time(&row, view->capture.last_stamp);
	rp_row_time(&row, view->capture.floor);
	rp_row_int64(&row, counter(&stats->captured_transactions));
	rp_row_int64(&row, counter(&stats->captured_changes));
	rp_row_int64(&row, counter(&stats->captured_batches));
	rp_row_int64(&row, counter(&stats->captured_bytes));
	rp_row_int64(&row, counter(&stats->skipped_changes));
	rp_row_int64(&row, counter(&stats->log_syncs));
	rp_row_int64(&row, worker->restarts);
	rp_row_text(&row, worker->last_error.message);
	rp_row_time(&row, worker->last_error.at);
	rp_row_time(&row, view->stats_reset);
	rp_row_interval(&row, rp_view_uncaptured_us(view));
	rp_row_end(&row);
	return (Datum) 0;
}

/* Return the most urgent state of apply among all origins. */
static const char *
worst_apply_state(const RpNodeView *view)
{
	RpApplyState worst = RP_APPLY_IDLE;

	if (view->workers[RP_WORKER_APPLY].pid == 0)
		return "stopped";
	/* RpApplyState is in order of urgency, except that "held" is more urgent than "paused". */
	for (int slot = RP_SELF + 1; slot < view->nmembers; slot++)
	{
		const RpMember *m = &view->members[slot].m;
		const RpOriginStatus *applying = &view->members[slot].applying;
		RpApplyState state = m->paused ? RP_APPLY_PAUSED : applying->state;

		if (m->status != RP_MEMBER_ADMITTED)
			continue;
		if (state == RP_APPLY_PAUSED && worst == RP_APPLY_HELD)
			continue;
		if (state > worst || (state == RP_APPLY_HELD && worst == RP_APPLY_PAUSED))
			worst = state;
	}
	return apply_state_name(worst);
}

/* stat_apply: one row. */
Datum
rp_get_stat_apply(PG_FUNCTION_ARGS)
{
	RpRow row;
	RpNodeView *view = rp_node_view();
	const RpWorkerEntry *worker;
	RpOriginStatus sum = {0};

	rp_row_begin(&row, fcinfo);
	if (view == NULL)
		return (Datum) 0;

	for (int slot = 0; slot < view->nmembers; slot++)
	{
		const RpOriginStatus *origin = &view->members[slot].applying;

		sum.transactions_applied += origin->transactions_applied;
		sum.commits_applied += origin->commits_applied;
		sum.changes_applied += origin->changes_applied;
		sum.conflicts += origin->conflicts;
		sum.errors += origin->errors;
		sum.parallel_commits += origin->parallel_commits;
		sum.changes_superseded += origin->changes_superseded;
		sum.changes_read_ahead += origin->changes_read_ahead;
	}
	worker = &view->workers[RP_WORKER_APPLY];
	put_pid(&row, worker);
	rp_row_text(&row, worst_apply_state(view));
	rp_row_time(&row, worker->pid == 0 ? 0 : rp_view_time(view, worker->started_us));
	rp_row_int64(&row, sum.transactions_applied);
	rp_row_int64(&row, sum.commits_applied);
	rp_row_int64(&row, sum.changes_applied);
	rp_row_int64(&row, sum.parallel_commits);
	rp_row_int64(&row, sum.changes_superseded);
	rp_row_int64(&row, sum.changes_read_ahead);
	rp_row_int64(&row, sum.conflicts);
	rp_row_int64(&row, sum.errors);
	rp_row_int64(&row, worker->restarts);
	rp_row_text(&row, worker->last_error.message);
	rp_row_time(&row, worker->last_error.at);
	rp_row_time(&row, view->stats_reset);
	rp_row_end(&row);
	return (Datum) 0;
}

/* stat_links: one row for each peer. */
Datum
rp_get_stat_links(PG_FUNCTION_ARGS)
{
	RpRow row;
	RpNodeView *view = rp_node_view();

	rp_row_begin(&row, fcinfo);
	for (int slot = RP_SELF + 1; view != NULL && slot < view->nmembers; slot++)
		if (view->members[slot].m.status == RP_MEMBER_ADMITTED &&
			view->members[slot].m.linkage != RP_LINKAGE_NONE)
			put_link(&row, view, slot);
	return (Datum) 0;
}

/* Add the row of one peer to stat_links. */
static void
put_link(RpRow *row, const RpNodeView *view, int slot)
{
	const RpMember *m = &view->members[slot].m;
	const RpContact *contact = &view->members[slot].contact;

	rp_row_name(row, m->name);
	rp_row_bool(row, contact->connected);
	rp_row_time(row, rp_view_time(view, contact->contact_us));
	if (contact->contact_us == 0 || contact->rtt_us < 0)
		rp_row_null(row);
	else
		rp_row_interval(row, contact->rtt_us);
	rp_row_int64(row, contact->bytes_received);
	rp_row_int64(row, contact->batches_received);
	rp_row_int64(row, contact->link_errors);
	rp_row_text(row, contact->link_error);
	rp_row_int64(row, contact->undelivered);
	rp_row_time(row, contact->connect_failed_at);
	rp_row_bool(row, rp_peer_is_blocked(view->members[slot].given_name));
	rp_row_time(row, view->stats_reset);
	rp_row_time(row, rp_view_time(view, contact->link_error_us));
	rp_row_end(row);
}

/* stat_server: one row. */
Datum
rp_get_stat_server(PG_FUNCTION_ARGS)
{
	RpRow row;
	RpNodeView *view = rp_node_view();
	RpNodeStats *stats;

	rp_row_begin(&row, fcinfo);
	if (view == NULL)
		return (Datum) 0;

	stats = rp_node_required()->stats;
	rp_row_int64(&row, counter(&stats->requests_served));
	rp_row_int64(&row, counter(&stats->bytes_sent));
	rp_row_int64(&row, counter(&stats->refused_strangers));
	rp_row_int64(&row, counter(&stats->refused_messages));
	rp_row_int64(&row, counter(&stats->refused_batches));
	rp_row_time(&row, view->stats_reset);
	rp_row_end(&row);
	return (Datum) 0;
}

/* stat_log: one row for each origin that is a member or still has a log on disk. */
Datum
rp_get_stat_log(PG_FUNCTION_ARGS)
{
	RpRow row;
	RpNodeView *view = rp_node_view();

	rp_row_begin(&row, fcinfo);
	for (int slot = 0; view != NULL && slot < view->nmembers; slot++)
	{
		const RpMember *m = &view->members[slot].m;

		uint64 bytes = m->status == RP_MEMBER_FREE ? 0 : rp_log_bytes(view->dboid, &m->origin);

		if (m->status == RP_MEMBER_ADMITTED || bytes > 0)
			put_log(&row, view, slot, bytes);
	}
	return (Datum) 0;
}

/* Add the row of one origin to stat_log. */
static void
put_log(RpRow *row, const RpNodeView *view, int slot, uint64 bytes)
{
	const RpMember *m = &view->members[slot].m;
	const RpOriginProgress *progress = &view->members[slot].progress;
	uint64 lacks;
	int laggard = rp_view_log_laggard(view, slot, &lacks);
	int64 age_us = lacks == 0 ? -1 : rp_view_age_us(view, slot, progress->stored_seq - lacks + 1);

	rp_row_name(row, m->name);
	if (progress->oldest_seq == 0)
		rp_row_null(row);
	else
		rp_row_int64(row, (int64) progress->oldest_seq);
	rp_row_int64(row, (int64) progress->stored_seq);
	rp_row_int64(row, (int64) progress->durable_seq);
	rp_row_int64(row, (int64) progress->stable_seq);
	rp_row_int64(row, (int64) bytes);
	rp_row_name(row, laggard < 0 ? NULL : view->members[laggard].m.name);
	rp_row_int64(row, (int64) lacks);
	if (age_us < 0)
		rp_row_null(row);
	else
		rp_row_interval(row, age_us);
	rp_row_int64(row, (int64) rp_log_kept_bytes(view->dboid, &m->origin));
	rp_row_end(row);
}

/* stat_join: one row once a join has begun. */
Datum
rp_get_stat_join(PG_FUNCTION_ARGS)
{
	RpRow row;
	RpNode *node = rp_shared == NULL ? NULL : rp_node_find(MyDatabaseId);
	RpJoinProgress join;

	rp_row_begin(&row, fcinfo);
	if (node == NULL)
		return (Datum) 0;

	LWLockAcquire(&node->join->lock, LW_SHARED);
	join = *node->join;
	LWLockRelease(&node->join->lock);
	rp_error_hide(&join.last_error);
	if (join.phase[0] == '\0')
		return (Datum) 0;

	rp_row_text(&row, join.phase);
	rp_row_int64(&row, join.tables_total);
	rp_row_int64(&row, join.tables_processed);
	rp_row_int64(&row, join.indexes_total);
	rp_row_int64(&row, join.indexes_processed);
	rp_row_int64(&row, join.bytes_total);
	rp_row_int64(&row, join.bytes_processed);
	rp_row_int64(&row, join.rows_processed);
	rp_row_time(&row, join.started_at);
	rp_row_text(&row, join.waits_for);
	rp_row_text(&row, join.last_error.message);
	rp_row_text(&row, join.donors);
	rp_row_end(&row);
	return (Datum) 0;
}

static void
reset_counters(RpNodeStats *stats)
{
	pg_atomic_write_u64(&stats->captured_transactions, 0);
	pg_atomic_write_u64(&stats->captured_changes, 0);
	pg_atomic_write_u64(&stats->captured_bytes, 0);
	pg_atomic_write_u64(&stats->captured_batches, 0);
	pg_atomic_write_u64(&stats->log_syncs, 0);
	pg_atomic_write_u64(&stats->requests_served, 0);
	pg_atomic_write_u64(&stats->bytes_sent, 0);
	pg_atomic_write_u64(&stats->refused_strangers, 0);
	pg_atomic_write_u64(&stats->refused_messages, 0);
	pg_atomic_write_u64(&stats->refused_batches, 0);
}

/* SQL: stat_reset(): set all counters of this node to zero. Positions and last errors stay. */
Datum
rp_stat_reset(PG_FUNCTION_ARGS)
{
	RpNode *node = rp_node_required();

	LWLockAcquire(&node->lock, LW_EXCLUSIVE);
	reset_counters(node->stats);
	for (int slot = 0; slot < node->nmembers; slot++)
	{
		RpOriginStatus *applying = &node->applying->origins[slot];
		RpContact *contact = &node->contacts->members[slot];

		LWLockAcquire(&node->applying->lock, LW_EXCLUSIVE);
		applying->errors = 0;
		applying->transactions_applied = 0;
		applying->commits_applied = 0;
		applying->parallel_commits = 0;
		applying->changes_applied = 0;
		applying->changes_superseded = 0;
		applying->changes_read_ahead = 0;
		applying->conflicts = 0;
		LWLockRelease(&node->applying->lock);
		LWLockAcquire(&node->contacts->lock, LW_EXCLUSIVE);
		contact->bytes_received = 0;
		contact->batches_received = 0;
		contact->link_errors = 0;
		contact->undelivered = 0;
		memset(contact->breaks, 0, sizeof(contact->breaks));
		LWLockRelease(&node->contacts->lock);
		rp_flow_counters_reset(node->flow, slot);
	}
	rp_conflict_counts_reset(node->conflict_counts);
	node->stats->reset_at = GetCurrentTimestamp();
	LWLockRelease(&node->lock);
	rp_skipped_reset(node);
	(void) rp_catalog_execute("DELETE FROM replp2p.failed_triggers", SPI_OK_DELETE, NULL, 0);
	(void) rp_catalog_execute(
		"UPDATE replp2p.members SET dropped_at = NULL WHERE dropped_at IS NOT NULL", SPI_OK_UPDATE,
		NULL, 0);
	PG_RETURN_VOID();
}
