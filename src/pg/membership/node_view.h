/*
 * node_view.h
 *	  A snapshot of a node's shared memory for readers: the views, health() and
 *	  wait_for_replication().
 */
#ifndef RP_MEMBERSHIP_NODE_VIEW_H
#define RP_MEMBERSHIP_NODE_VIEW_H

#include "node/apply_status.h"
#include "node/contacts.h"
#include "node/health_state.h"
#include "node/progress.h"
#include "node/shmem.h"

typedef struct RpMemberView
{
	RpMember m;                   /* state_bytes as received; name for users (rp_member_label) */
	char given_name[NAMEDATALEN]; /* its real name, which need not be unique */
	RpOriginProgress progress;
	RpOriginStatus applying;
	RpContact contact;
	P2pSwimMember swim; /* whether it is alive */
	bool has_state;     /* state is valid; this node's own is built from shared memory */
	P2pNodeState state;
	int64 reported_us; /* monotonic time at which state.report arrived */
} RpMemberView;

typedef struct RpNodeView
{
	Oid dboid;
	TimestampTz now; /* this node's clock when the view was taken */
	int64 now_us;    /* monotonic time when the view was taken */

	RpNodeStatus status;
	TimestampTz status_since;
	P2pId group;
	TimestampTz stats_reset;
	RpWorkerSlot workers[RP_WORKER_KINDS];

	RpCaptureProgress capture;
	int64 group_offset_us;
	bool clock_is_outlier;
	bool evicted_settled; /* evicted members no longer hold back trimming */
	bool cuts_known;
	RpHealth health;

	int nmembers;
	RpMemberView members[FLEXIBLE_ARRAY_MEMBER];
} RpNodeView;

/* What a member is doing, as seen from here. */
typedef enum RpMemberState
{
	RP_STATE_JOINING = 0,
	RP_STATE_SYNCING,
	RP_STATE_ACTIVE,
	RP_STATE_UNREACHABLE,
	RP_STATE_LEAVING,
	RP_STATE_LEFT,
	RP_STATE_EVICTED,
	RP_STATE_DETECTED /* it runs, but has lost its state (node/faults.h) */
} RpMemberState;

/* Copy the node of this process's database into CurrentMemoryContext; NULL if there is none. */
RpNodeView *rp_node_view(void);

RpMemberState rp_view_member_state(const RpNodeView *view, int slot);
const char *rp_member_state_name(RpMemberState state);
/*
 * Return since when a member is in its current state, no earlier than the server start; 0 = not
 * known.
 */
TimestampTz rp_view_state_since(const RpNodeView *view, int slot);
/* Convert a monotonic time to a timestamp by this server's current clock; 0 stays 0. */
TimestampTz rp_view_time(const RpNodeView *view, int64 monotonic_us);
/* Return since when a worker has been running, monotonic; now if it has never been started. */
int64 rp_view_started_us(const RpNodeView *view, RpWorkerKind kind);
/*
 * Time at which this node last heard from a member, over its link or through a relay; 0 = never
 * since the server started.
 */
TimestampTz rp_view_last_seen(const RpNodeView *view, int slot);

/* Return the last error of the link to a member, or "" if the member has answered since. */
const char *rp_view_link_error(const RpContact *contact);

/* Describe the lock for which apply waits, and its holder: "waits for a lock ...", palloc'd. */
char *rp_view_blocker_text(const RpNodeView *view, const RpOriginStatus *status);

/*
 * Return for how long the oldest commit that is not captured has been waiting, in microseconds; 0
 * if there is none. The health worker samples commits every few seconds, so the true wait can be
 * that much longer.
 */
int64 rp_view_uncaptured_us(const RpNodeView *view);

/* Return the greatest seq of an origin that any member is known to store, this node included. */
uint64 rp_view_known_seq(const RpNodeView *view, int slot);
/*
 * Like rp_view_known_seq(), but without this node. *teller is the slot of the member that stores
 * this seq, or -1 if no member stores any transaction of the origin.
 */
uint64 rp_view_told_seq(const RpNodeView *view, int slot, int *teller);
/* Does another member have transactions of an origin that this node has not received? */
bool rp_view_lacks(const RpNodeView *view, int slot);
/*
 * Return how far the tables here are behind an origin, in microseconds of group time: the age of
 * the oldest transaction that is not applied, or 0. If that transaction is not here yet, its age is
 * not known. Then the result is the time for which this node has been lacking transactions of the
 * origin.
 */
int64 rp_view_lag_us(const RpNodeView *view, int slot);
/*
 * Return the average size in bytes of a transaction in an origin's log here, 0 if the log is empty.
 * Reads file sizes.
 */
uint64 rp_view_transaction_bytes(const RpNodeView *view, int slot);
/*
 * Return the slot of the member that keeps an origin's log from being trimmed: the one with the
 * smallest ack. -1 if all members have acked the whole log. *lacks is the number of transactions
 * that this member has not acked.
 */
int rp_view_log_holder(const RpNodeView *view, int slot, uint64 *lacks);
/*
 * Return the age of a transaction in an origin's log here, in microseconds of group time; -1 if it
 * is not there. Reads the log.
 */
int64 rp_view_age_us(const RpNodeView *view, int slot, uint64 seq);
/*
 * Return the member for which this node keeps the most bytes in a single log, or -1. *kept is that
 * number of bytes.
 */
int rp_view_greatest_holder(const RpNodeView *view, uint64 *kept);
/* Return the present size in bytes of all logs on this node's disk. Reads file sizes. */
uint64 rp_view_log_bytes(const RpNodeView *view);

#endif /* RP_MEMBERSHIP_NODE_VIEW_H */
