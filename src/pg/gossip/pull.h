/*
 * pull.h
 *	  The change logs of the other members: which peer is asked for which log, and how batches are
 *	  stored. Used by the gossip worker only.
 */
#ifndef RP_PULL_H
#define RP_PULL_H

#include "postgres.h"

#include "lib/stringinfo.h"

#include "node/identity.h"
#include "node/shmem.h"

/*
 * The gossip worker's state for fetching the batches of other origins. It includes the plan, which
 * says for each origin which peer to ask. pull_store.h has the fields.
 */
typedef struct RpPull RpPull;

/*
 * Create an RpPull with no change log open yet, in a child of CurrentMemoryContext. `me` must
 * outlive it.
 */
RpPull *rp_pull_make(RpNode *node, const RpIdentity *me);
/*
 * Update `pull` from the members in shared memory. For each new member, open and recover its change
 * log, append the batches that exist only in the WAL, and publish the end of the log. Cheap if
 * nothing has changed.
 */
void rp_pull_refresh(RpPull *pull);
/*
 * Record the donor from which this node has copied its tables. While the node catches up, it asks
 * only the donor for the transactions that the copy includes.
 */
void rp_pull_donor_set(RpPull *pull, const P2pId *donor);
/*
 * Record which transactions the member in `slot` stores, and its location, from its signed state.
 */
void rp_pull_heard(RpPull *pull, int slot, const P2pNodeState *state);
/* Return whether a member is at another location than this node (replp2p.location). */
bool rp_pull_is_remote(const RpPull *pull, int slot);
/*
 * Check whether the members that relay batches to this node keep up with the origins. If one does
 * not, make rp_pull_plan_is_stale() return true.
 */
void rp_pull_watch(RpPull *pull);
/*
 * Choose for each origin the peer from which to request its batches. The result is called the plan.
 * reachable[slot] says whether that member can be asked now.
 */
void rp_pull_plan(RpPull *pull, const bool *reachable);

/* What a PULL allows the peer to send. */
typedef struct RpPullManner
{
	uint32 max_replies;
	bool continues; /* a whole backlog, unless replp2p.remote_bandwidth limits the line */
} RpPullManner;

/*
 * Append to `request` a PULL message for the member in slot `peer`. It asks for all origins that
 * rp_pull_plan() has assigned to this peer. Return false if there is nothing to ask for.
 */
bool rp_pull_request(RpPull *pull, int peer, RpPullManner manner, StringInfo request);
/*
 * Return whether the last PULL request to `peer` is still current. It is stale if rp_pull_plan()
 * has since assigned other origins to this peer, or if one of the requested logs was truncated.
 */
bool rp_pull_request_is_current(const RpPull *pull, int peer);
/*
 * Return whether `peer` advertises transactions that this node lacks, of an origin that the
 * last PULL request to this peer asked for.
 */
bool rp_pull_is_owed(const RpPull *pull, int peer);
/* What rp_pull_receive() has accepted from one PULL_REPLY. */
typedef struct RpPullTaken
{
	int seen; /* batches, including those that were not accepted */
	int batches;
	uint64 transactions; /* transactions that are complete now */
	bool full;           /* the reply reached its size limit, so the peer has more */
	bool has_fragment;   /* a fragment has continued a batch */
} RpPullTaken;

/*
 * Verify the batches in a PULL_REPLY from `peer`, and append each batch that continues its change
 * log. The batches are not durable yet. `bytes` starts after the message's kind byte. Return false
 * if the reply is malformed, and set *error to the reason, in CurrentMemoryContext.
 */
bool rp_pull_receive(RpPull *pull, int peer, const void *bytes, size_t length, RpPullTaken *taken,
					 char **error);
/* Append a PULL to a message. */
void rp_pull_write(StringInfo message, const P2pPull *request);

/* For push.c: return whether this node accepts the own batches of `peer` without a PULL. */
bool rp_pull_takes_push(const RpPull *pull, int peer);
/* Fill an empty request, so that it asks for the next of these batches. */
void rp_pull_request_push(RpPull *pull, int peer, P2pPull *request);
/* Like rp_pull_receive(), for the batches of a PUSH. */
bool rp_pull_receive_pushed(RpPull *pull, int peer, const void *bytes, size_t length, char **error);

/*
 * Record that `peer` cannot send the batches of `origin`, so that other peers are asked for a
 * while. Return false if this node does not pull that origin.
 */
bool rp_pull_refused(RpPull *pull, int peer, const P2pOrigin *origin);
/*
 * Record that the link to `peer` has failed, so that its last PULL request, if any, got no answer.
 */
void rp_pull_unanswered(RpPull *pull, int peer);
/*
 * Write the received batches to their change logs, so that apply can read them. Also flush the logs
 * if a flush is due.
 */
void rp_pull_store(RpPull *pull);
/*
 * Return the monotonic time at which rp_pull_store() must be called to flush the change logs, or 0
 * if there is nothing to flush.
 */
int64 rp_pull_due_us(const RpPull *pull);
/* Write and flush all received batches, and advance stored_seq in shared memory. */
void rp_pull_commit(RpPull *pull);
/*
 * Extend the files of the change logs ahead of time, to make room for the next batches. Call this
 * when nothing urgent is left to do.
 */
void rp_pull_prepare(RpPull *pull);
/*
 * Return whether rp_pull_plan() must run again, even if no new state of a member has arrived. For
 * example, a peer's penalty may have ended, or a change log may have been reopened.
 */
bool rp_pull_plan_is_stale(const RpPull *pull);

#endif /* RP_PULL_H */
