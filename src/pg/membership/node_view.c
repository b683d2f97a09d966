/*
 * node_view.c
 *	  A snapshot of a node's shared memory for readers, and the conclusions that they draw from it.
 *
 * The views and health() can be slow, and they build tuples, which may raise errors. Workers must
 * not wait for a lock meanwhile. So rp_node_view() copies everything first. It holds RpNode.lock
 * (shared) for the whole copy, and the lock of a subject only while it copies the state of one
 * member. The copies of two members or subjects can therefore be a few microseconds apart. The
 * signed states of members were verified on arrival; they are parsed after the locks are released.
 *
 * Conclusions such as lag or "unreachable" are drawn here and not in their callers, so that the
 * views and health() always agree.
 */
#include "postgres.h"

#include <stddef.h>

#include "miscadmin.h"
#include "utils/timestamp.h"

#include "log/changelog.h"
#include "membership/clones.h"
#include "membership/evict.h"
#include "membership/node_view.h"
#include "node/progress/apply_status.h"
#include "node/progress/contacts.h"
#include "node/progress/progress.h"
#include "node/subjects/health_state.h"
#include "node/subjects/stats.h"
#include "support/duration.h"
#include "support/error_text.h"
#include "support/monotonic.h"

static void copy_positions(RpNode *node, RpNodeView *view);
static void copy_member(RpNode *node, int slot, RpMemberView *copy);
static void read_states(RpNodeView *view, const P2pVector *captured);
static void read_reports_of_clones(RpNode *node, RpNodeView *view);
static void hide_errors(RpNodeView *view);

RpNodeView *
rp_node_view_required(void)
{
	RpNodeView *view = rp_node_view();

	if (view == NULL)
		ereport(ERROR, errcode(ERRCODE_OBJECT_NOT_IN_PREREQUISITE_STATE),
				errmsg("this database is no longer a node"), errhint("See replp2p.health()."));
	return view;
}

RpNodeView *
rp_node_view(void)
{
	RpNode *node = rp_shared == NULL ? NULL : rp_node_find(MyDatabaseId);
	RpNodeView *view;
	P2pVector captured;

	if (node == NULL)
		return NULL;

	rp_vector_captured(node, &captured);

	/* If palloc fails, the abort of the transaction releases the lock. */
	LWLockAcquire(&node->lock, LW_SHARED);
	view = palloc0(offsetof(RpNodeView, members) + sizeof(RpMemberView) * Max(node->nmembers, 1));
	view->dboid = MyDatabaseId;
	view->status = node->status;
	view->status_since = node->status_since;
	view->group = node->group;
	view->stats_reset = node->stats->reset_at;
	view->evictions_are_final = rp_evictions_are_final(node);
	view->cuts_known = node->cuts_known;
	memcpy(view->workers, node->workers, sizeof(view->workers));
	copy_positions(node, view);
	view->nmembers = node->nmembers;
	for (int slot = 0; slot < view->nmembers; slot++)
		copy_member(node, slot, &view->members[slot]);
	LWLockRelease(&node->lock);

	if (view->status == RP_NODE_NONE || view->status == RP_NODE_GONE)
	{
		pfree(view);
		return NULL;
	}
	view->now = GetCurrentTimestamp();
	view->now_us = rp_monotonic_us();
	read_states(view, &captured);
	read_reports_of_clones(node, view);
	hide_errors(view);
	return view;
}

/* Hide errors that the current user may not see. */
static void
hide_errors(RpNodeView *view)
{
	for (int kind = 0; kind < RP_WORKER_KINDS; kind++)
		rp_error_hide(&view->workers[kind].last_error);
	for (int slot = 0; slot < view->nmembers; slot++)
		rp_error_hide(&view->members[slot].applying.error);
}

/* Copy what concerns the node itself. RpNode.lock is held. */
static void
copy_positions(RpNode *node, RpNodeView *view)
{
	view->capture = rp_capture_progress(node);
	LWLockAcquire(&node->contacts->lock, LW_SHARED);
	view->group_offset_us = rp_group_offset_us(node);
	view->clock_is_outlier = node->contacts->clock_is_outlier;
	LWLockRelease(&node->contacts->lock);
	LWLockAcquire(&node->health->lock, LW_SHARED);
	view->health = *node->health;
	LWLockRelease(&node->health->lock);
}

/* Copy one member. RpNode.lock is held. */
static void
copy_member(RpNode *node, int slot, RpMemberView *copy)
{
	copy->m = node->members[slot];
	strlcpy(copy->given_name, copy->m.name, NAMEDATALEN);
	rp_member_label(node, slot, copy->m.name);

	/* apply changes these two at once */
	LWLockAcquire(&node->applying->lock, LW_SHARED);
	copy->applying = node->applying->origins[slot];
	copy->progress = rp_origin_progress(node, slot);
	LWLockRelease(&node->applying->lock);
	/* while apply waits again, for a moment */
	if (copy->applying.blocked_us != 0 && copy->applying.state == RP_APPLY_APPLYING)
		copy->applying.state = RP_APPLY_BLOCKED;

	LWLockAcquire(&node->contacts->lock, LW_SHARED);
	copy->contact = node->contacts->members[slot];
	copy->swim = node->contacts->swim.members[slot];
	LWLockRelease(&node->contacts->lock);
}

/* Parse the states of the other members, and build the state of this node from the view. */
static void
read_states(RpNodeView *view, const P2pVector *captured)
{
	for (int slot = 0; slot < view->nmembers; slot++)
	{
		RpMemberView *member = &view->members[slot];

		member->reported_us = member->contact.heard_us;
		if (slot == RP_SELF)
		{
			member->has_state = true;
			member->state.node = member->m.origin;
			member->state.ack = *captured;
			for (int i = 0; i < view->nmembers; i++)
				(void) p2p_vector_set(&member->state.stored, &view->members[i].m.origin,
									  view->members[i].progress.stored_seq);
		}
		else
			member->has_state = member->m.state_length > 0 &&
								p2p_state_parse(member->m.state_bytes, member->m.state_length,
												&member->state) == P2P_OK;
	}
}

/*
 * If a member was restored from a backup, this node treats it as a clone, and ignores what it says
 * about transactions. But only that clone can report what is wrong with the member.
 */
static void
read_reports_of_clones(RpNode *node, RpNodeView *view)
{
	uint8 *memory = palloc(P2P_STATE_MAX_SIZE);
	P2pNodeState *state = palloc(sizeof(P2pNodeState));
	int64 heard_us;

	for (int i = 0; i < RP_MAX_CLONES; i++)
	{
		int slot = rp_clone_read_alone(node, i, memory, state, &heard_us);

		if (slot <= RP_SELF || slot >= view->nmembers || !view->members[slot].has_state)
			continue;
		view->members[slot].state.report = state->report;
		view->members[slot].reported_us = heard_us;
	}
	pfree(memory);
	pfree(state);
}

/* Convert a monotonic time to a timestamp by this server's current clock; 0 stays 0. */
TimestampTz
rp_view_time(const RpNodeView *view, int64 monotonic_us)
{
	return monotonic_us == 0 ? 0 : view->now - (view->now_us - monotonic_us);
}

int64
rp_view_started_us(const RpNodeView *view, RpWorkerKind kind)
{
	int64 started_us = view->workers[kind].started_us;

	return started_us == 0 ? view->now_us : started_us;
}

/* Return when this node last heard from a member, 0 = never since the server started. */
TimestampTz
rp_view_last_seen(const RpNodeView *view, int slot)
{
	const RpContact *contact = &view->members[slot].contact;

	if (slot == RP_SELF)
		return view->now;
	return rp_view_time(view, Max(contact->contact_us, contact->heard_us));
}

const char *
rp_view_link_error(const RpContact *contact)
{
	return contact->link_error_us > contact->contact_us ? contact->link_error : "";
}

/* Return the state of this node, in the terms used for members. */
static RpMemberState
own_state(RpNodeStatus status)
{
	switch (status)
	{
		case RP_NODE_NONE:
		case RP_NODE_CREATING:
		case RP_NODE_JOINING:
			return RP_STATE_JOINING;
		case RP_NODE_CATCHUP:
		case RP_NODE_REWINDING:
			return RP_STATE_SYNCING;
		case RP_NODE_ACTIVE:
			return RP_STATE_ACTIVE;
		case RP_NODE_LEAVING:
			return RP_STATE_LEAVING;
		case RP_NODE_GONE:
			return RP_STATE_LEFT;
		case RP_NODE_EVICTED:
			return RP_STATE_EVICTED;
	}
	return RP_STATE_JOINING;
}

/* Return whether this node cannot reach a member, or has not yet since it started. */
static bool
is_dead(const RpNodeView *view, int slot)
{
	P2pSwimState state = view->members[slot].swim.state;

	return state == P2P_SWIM_DEAD || state == P2P_SWIM_ABSENT;
}

/*
 * Return whether a member says now that it has lost its state, so that clients cannot write there.
 */
static bool
has_lost_state(const RpNodeView *view, int slot)
{
	const RpMemberView *member = &view->members[slot];
	const P2pReport *report = slot == RP_SELF ? &view->health.report : &member->state.report;

	if (slot != RP_SELF &&
		(!member->has_state || member->reported_us < view->now_us - RP_CLONE_ENDED_US))
		return false;
	for (uint32 i = 0; i < report->n; i++)
	{
		switch (report->findings[i].code)
		{
			case P2P_FOUND_SLOT_INVALID:
			case P2P_FOUND_SLOT_MISSING:
			case P2P_FOUND_NO_LOG:
			case P2P_FOUND_RESTORED:
				return true;
			default:
				break;
		}
	}
	return false;
}

/*
 * Return the state of a member as seen from here. A member that this node has never heard from and
 * that has written nothing counts as joining, because a node does not gossip while it copies data.
 */
RpMemberState
rp_view_member_state(const RpNodeView *view, int slot)
{
	const RpMember *m = &view->members[slot].m;
	const RpOriginProgress *progress = &view->members[slot].progress;
	const RpContact *contact = &view->members[slot].contact;

	if (m->status == RP_MEMBER_LEFT)
		return RP_STATE_LEFT;
	if (m->status == RP_MEMBER_EVICTED)
		return RP_STATE_EVICTED;
	if (has_lost_state(view, slot))
		return RP_STATE_DETECTED;
	if (slot == RP_SELF)
		return own_state(view->status);
	if (rp_view_last_seen(view, slot) == 0 && progress->stored_seq == 0)
		return RP_STATE_JOINING;
	if (is_dead(view, slot))
		return RP_STATE_UNREACHABLE;

	switch (contact->heard_phase)
	{
		case P2P_PHASE_JOINING:
			return RP_STATE_SYNCING;
		case P2P_PHASE_LEAVING:
			return RP_STATE_LEAVING;
		case P2P_PHASE_ACTIVE:
			break;
	}
	return RP_STATE_ACTIVE;
}

TimestampTz
rp_view_state_since(const RpNodeView *view, int slot)
{
	const RpMemberView *member = &view->members[slot];

	if (slot == RP_SELF)
		return view->status_since;
	if (member->m.status != RP_MEMBER_ADMITTED)
		return 0;
	return rp_view_time(view, is_dead(view, slot)
								  ? member->swim.since_us
								  : Max(member->swim.since_us, member->contact.heard_phase_us));
}

/* Return the name of a state, as stat_members shows it. */
const char *
rp_member_state_name(RpMemberState state)
{
	static const char *const names[] = {
		[RP_STATE_JOINING] = "joining", [RP_STATE_SYNCING] = "syncing",
		[RP_STATE_ACTIVE] = "active",   [RP_STATE_UNREACHABLE] = "unreachable",
		[RP_STATE_LEAVING] = "leaving", [RP_STATE_LEFT] = "left",
		[RP_STATE_EVICTED] = "evicted", [RP_STATE_DETECTED] = "detected"};

	return names[state];
}

int64
rp_view_uncaptured_us(const RpNodeView *view)
{
	const RpHealth *health = &view->health;

	return health->waiting_lsn <= view->capture.captured_lsn
			   ? 0
			   : Max(view->now_us - health->waiting_us, 0);
}

/* Return the greatest seq of an origin that another member says it stores. */
uint64
rp_view_told_seq(const RpNodeView *view, int slot, int *teller)
{
	const P2pOrigin *origin = &view->members[slot].m.origin;
	uint64 greatest = 0;

	*teller = -1;
	for (int i = 0; i < view->nmembers; i++)
	{
		uint64 seq;

		if (i == RP_SELF || !view->members[i].has_state)
			continue;
		seq = p2p_vector_get(&view->members[i].state.stored, origin);
		if (seq > greatest)
		{
			greatest = seq;
			*teller = i;
		}
	}
	return greatest;
}

/* Return the greatest seq of an origin that any member is known to store. */
uint64
rp_view_known_seq(const RpNodeView *view, int slot)
{
	const RpOriginProgress *progress = &view->members[slot].progress;
	int teller;
	uint64 told;

	/* Peers with more transactions of this node than it has itself are a matter for health(). */
	if (slot == RP_SELF)
		return progress->applied_seq;
	told = rp_view_told_seq(view, slot, &teller);
	return Max(told, Max(progress->written_seq, progress->applied_seq));
}

bool
rp_view_lacks(const RpNodeView *view, int slot)
{
	const RpOriginProgress *progress = &view->members[slot].progress;

	return rp_view_known_seq(view, slot) > Max(progress->written_seq, progress->applied_seq);
}

/* Return how far the tables here are behind an origin: 0 = not at all. */
int64
rp_view_lag_us(const RpNodeView *view, int slot)
{
	const RpOriginProgress *progress = &view->members[slot].progress;
	const RpOriginStatus *applying = &view->members[slot].applying;
	P2pStamp since = progress->applied_stamp;
	int64 lag_us;

	if (rp_view_known_seq(view, slot) <= progress->applied_seq)
		return 0;
	if (applying->next_seq == progress->applied_seq + 1)
		since = applying->next_stamp;
	else if (progress->written_stamp != 0 && (progress->written_seq == progress->applied_seq + 1 ||
											  applying->state == RP_APPLY_IDLE))
		since = progress->written_stamp; /* apply has not read it yet */
	/* since the start, nothing of the origin was applied or received */
	if (since == 0)
		since = rp_view_time(view, rp_view_started_us(view, RP_WORKER_GOSSIP));
	lag_us = view->now + view->group_offset_us - since;
	/* the next one is not here: the last one may be old, because the origin was quiet */
	if (progress->written_seq <= progress->applied_seq && view->health.checked_us != 0)
		lag_us = Min(lag_us, view->health.lacking_us[slot] == 0
								 ? 0
								 : view->now_us - view->health.lacking_us[slot]);
	return Max(lag_us, 1);
}

/* Return the average size of a transaction in an origin's log, 0 if the log is empty. */
uint64
rp_view_transaction_bytes(const RpNodeView *view, int slot)
{
	const RpMember *m = &view->members[slot].m;
	const RpOriginProgress *progress = &view->members[slot].progress;

	if (progress->oldest_seq == 0 || progress->stored_seq < progress->oldest_seq)
		return 0;
	return rp_log_bytes(view->dboid, &m->origin) /
		   (progress->stored_seq - progress->oldest_seq + 1);
}

/* Return the member that keeps an origin's log from being trimmed, -1 if there is none. */
int
rp_view_log_laggard(const RpNodeView *view, int slot, uint64 *lacks)
{
	const RpMember *m = &view->members[slot].m;
	const RpOriginProgress *progress = &view->members[slot].progress;
	uint64 smallest = progress->stored_seq;
	int laggard = -1;

	for (int i = 0; i < view->nmembers; i++)
	{
		const RpMemberView *member = &view->members[i];
		uint64 ack;

		if (member->m.status != RP_MEMBER_ADMITTED &&
			(member->m.status != RP_MEMBER_EVICTED || view->evictions_are_final))
			continue;
		ack = member->has_state ? p2p_vector_get(&member->state.ack, &m->origin) : 0;
		if (ack < smallest)
		{
			smallest = ack;
			laggard = i;
		}
	}
	*lacks = progress->stored_seq - smallest;
	return laggard;
}

int64
rp_view_age_us(const RpNodeView *view, int slot, uint64 seq)
{
	const RpMember *m = &view->members[slot].m;
	const RpOriginProgress *progress = &view->members[slot].progress;
	RpLogReader *reader = rp_log_open_reader(view->dboid, &m->origin);
	RpLogLimit limit = {progress->stored_seq, 0, true};
	P2pBlock bytes;
	P2pBatch batch;
	int64 age_us = -1;

	if (rp_log_seek(reader, seq - 1, 0, false) &&
		rp_log_read_to(reader, &limit, &bytes, &batch) == P2P_OK)
		age_us = Max(view->now + view->group_offset_us - batch.last_stamp, 0);
	rp_log_close_reader(reader);
	return age_us;
}

int
rp_view_greatest_laggard(const RpNodeView *view, uint64 *kept)
{
	int laggard = -1;

	*kept = 0;
	for (int slot = 0; slot < view->nmembers; slot++)
	{
		uint64 lacks;
		int candidate = rp_view_log_laggard(view, slot, &lacks);
		uint64 bytes = lacks * rp_view_transaction_bytes(view, slot);

		if (candidate >= 0 && bytes >= *kept)
		{
			*kept = bytes;
			laggard = candidate;
		}
	}
	return laggard;
}

/* Return the present size of all logs on this node's disk. */
uint64
rp_view_log_bytes(const RpNodeView *view)
{
	uint64 bytes = 0;

	for (int slot = 0; slot < view->nmembers; slot++)
		bytes += rp_log_bytes(view->dboid, &view->members[slot].m.origin);
	return bytes;
}

char *
rp_view_blocker_text(const RpNodeView *view, const RpOriginStatus *status)
{
	StringInfoData text;

	initStringInfo(&text);
	appendStringInfoString(&text, "waits for a lock");
	if (status->blocked_table[0] != '\0')
		appendStringInfo(&text, " on table %s", status->blocked_table);
	if (status->blocker.pid < 0)
		appendStringInfoString(&text, " held by a prepared transaction");
	else if (status->blocker.pid > 0)
		appendStringInfo(&text, " held by PID %d, %s for %s", (int) status->blocker.pid,
						 status->blocker.idle ? "idle in transaction" : "active",
						 rp_duration_text(Max(view->now - status->blocker.state_since, 0)));
	return text.data;
}
