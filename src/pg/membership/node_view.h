/*
 * node_view.h
 *	  A snapshot of a node's shared memory for readers: the views, health() and
 *	  wait_for_replication().
 */
#ifndef RP_MEMBERSHIP_NODE_VIEW_H
#define RP_MEMBERSHIP_NODE_VIEW_H

#include "node/progress/apply_status.h"
#include "node/progress/contacts.h"
#include "node/progress/progress.h"
#include "node/shmem.h"
#include "node/subjects/health_state.h"

/* One member in an RpNodeView, as copied from shared memory. */
typedef struct RpMemberView
{
	RpMember m; /* m.state_bytes is as received; m.name is from rp_member_label() */
	char given_name[NAMEDATALEN]; /* the member's real name; may not be unique */
	RpOriginProgress progress;
	RpOriginStatus applying;
	RpContact contact;
	P2pSwimMember swim; /* whether the member is alive */
	bool has_state;     /* `state` is valid; for this node, it is built from shared memory */
	P2pNodeState state;
	int64 reported_us; /* monotonic time at which state.report arrived */
} RpMemberView;

/* A private copy of a node's shared memory, which can be read without locks: rp_node_view(). */
typedef struct RpNodeView
{
	Oid dboid;
	TimestampTz now; /* this node's clock when the view was taken */
	int64 now_us;    /* monotonic time when the view was taken */

	RpNodeStatus status;
	TimestampTz status_since;
	P2pId group;
	TimestampTz stats_reset;
	RpWorkerEntry workers[RP_WORKER_KINDS];

	RpCaptureProgress capture;
	int64 group_offset_us;
	bool clock_is_outlier;
	bool evictions_are_final; /* evicted members no longer hold back trimming */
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
	RP_STATE_DETECTED /* the member runs, but has lost its state (node/status/faults.h) */
} RpMemberState;

/*
 * Return a copy of the shared memory of this database's node, in CurrentMemoryContext. Return NULL
 * if the database is not a node.
 */
RpNodeView *rp_node_view(void);
/* The same, but raise an ERROR instead. A node can go at any time, for example by rejoin(). */
RpNodeView *rp_node_view_required(void);

/* Return what the member in `slot` is doing, as seen from this node. */
RpMemberState rp_view_member_state(const RpNodeView *view, int slot);

/* Return the name of a state, as stat_members shows it. */
const char *rp_member_state_name(RpMemberState state);
/*
 * Return the time at which the member in `slot` entered its current RpMemberState, or 0 if that is
 * unknown. The result is never before the start of this server.
 */
TimestampTz rp_view_state_since(const RpNodeView *view, int slot);
/* Convert a monotonic time to a timestamp by this server's current clock; 0 stays 0. */
TimestampTz rp_view_time(const RpNodeView *view, int64 monotonic_us);
/*
 * Return the monotonic time at which a worker was started, or view->now_us if it was never started.
 */
int64 rp_view_started_us(const RpNodeView *view, RpWorkerKind kind);
/*
 * Return when this node last heard from the member in `slot`, directly or through a relay. Return 0
 * if it has heard nothing since the server started.
 */
TimestampTz rp_view_last_seen(const RpNodeView *view, int slot);

/* Return the last error of the link to a member, or "" if the member has answered since. */
const char *rp_view_link_error(const RpContact *contact);

/*
 * Return a palloc'd text that describes the lock for which apply waits, and the session that holds
 * it. The text begins with "waits for a lock".
 */
char *rp_view_blocker_text(const RpNodeView *view, const RpOriginStatus *status);

/*
 * Return for how many microseconds the oldest commit has been waiting for capture, or 0 if none
 * waits. The health worker samples commits every few seconds, so the true wait can be that much
 * longer.
 */
int64 rp_view_uncaptured_us(const RpNodeView *view);

/*
 * Return the greatest seq of the origin in `slot` that any member is known to store, this node
 * included.
 */
uint64 rp_view_known_seq(const RpNodeView *view, int slot);
/*
 * Return the greatest seq of the origin in `slot` that another member says it stores. *teller is
 * set to the slot of that member, or to -1 if no other member stores any transaction of the origin.
 */
uint64 rp_view_told_seq(const RpNodeView *view, int slot, int *teller);
/*
 * Return whether another member has transactions of the origin in `slot` that this node has not
 * received.
 */
bool rp_view_lacks(const RpNodeView *view, int slot);
/*
 * Return how far the tables here lag behind the origin in `slot`, in microseconds of group time.
 * This is the age of the oldest transaction that is not applied, or 0 if there is none. If that
 * transaction has not arrived, its age is unknown. The result is then the time for which this node
 * has been lacking transactions of the origin.
 */
int64 rp_view_lag_us(const RpNodeView *view, int slot);
/*
 * Return the average size in bytes of a transaction in the change log of the origin in `slot`, or 0
 * if the log is empty. Reads file sizes.
 */
uint64 rp_view_transaction_bytes(const RpNodeView *view, int slot);
/*
 * Find the member that prevents trimming the change log of the origin in `slot`, because it has
 * acknowledged the least. Return that member's slot, or -1 if all members have acknowledged the
 * whole log. *lacks is set to the number of transactions that the member has not acknowledged.
 */
int rp_view_log_laggard(const RpNodeView *view, int slot, uint64 *lacks);
/*
 * Return the age of transaction `seq` of the origin in `slot`, in microseconds of group time. Reads
 * the change log, and returns -1 if the transaction is not there.
 */
int64 rp_view_age_us(const RpNodeView *view, int slot, uint64 seq);
/*
 * Return the slot of the member whose missing acknowledgements retain the most bytes in a single
 * change log, or -1 if there is none. *kept is set to an estimate of those bytes.
 */
int rp_view_greatest_laggard(const RpNodeView *view, uint64 *kept);
/* Return the total size in bytes of all change logs on this node. Reads file sizes. */
uint64 rp_view_log_bytes(const RpNodeView *view);

#endif /* RP_MEMBERSHIP_NODE_VIEW_H */
