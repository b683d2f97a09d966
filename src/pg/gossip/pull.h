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

typedef struct RpPull RpPull;

/* Create the state of pulling, in a child of CurrentMemoryContext. me must outlive it. */
RpPull *rp_pull_make(RpNode *node, const RpIdentity *me);
/*
 * Follow the membership in shared memory. For each new member, open and recover its log, restore
 * the batches that only the WAL still has, and publish the end of the log. Cheap if nothing has
 * changed.
 */
void rp_pull_refresh(RpPull *pull);
/*
 * Set the donor from which this node was copied. While the node catches up, it pulls what the copy
 * covers from the donor only.
 */
void rp_pull_donor(RpPull *pull, const P2pId *donor);
/* Note what a member says it stores, and where it is. */
void rp_pull_heard(RpPull *pull, int slot, const P2pNodeState *state);
/* Return whether a member is at another location than this node (replp2p.location). */
bool rp_pull_is_remote(const RpPull *pull, int slot);
/* Request a new plan if a relay does not keep up with its origin. */
void rp_pull_watch(RpPull *pull);
/* Plan which peer is asked for which origin. reachable: by slot. */
void rp_pull_plan(RpPull *pull, const bool *reachable);
/* Append the PULL for the peer in slot `peer`. Returns false if the plan wants nothing from it. */
bool rp_pull_request(RpPull *pull, int peer, uint32 max_replies, StringInfo request);
/* Did the last PULL to the peer ask for exactly what the plan wants from it now? */
bool rp_pull_request_stands(const RpPull *pull, int peer);
/* Does the peer say that it stores more of these logs than this node has? */
bool rp_pull_is_owed(const RpPull *pull, int peer);
/* What a reply contained. */
typedef struct RpPullTaken
{
	int batches;
	uint64 transactions; /* transactions that are complete now */
	bool full;           /* its size reached the limit: the peer has more now */
} RpPullTaken;

/*
 * Process a PULL_REPLY; bytes starts after its kind byte. Verify its batches, and append each one
 * that continues its log; they are not durable yet. Returns false if the reply is malformed; *error
 * then says how, in CurrentMemoryContext.
 */
bool rp_pull_receive(RpPull *pull, int peer, const void *bytes, size_t length, RpPullTaken *taken,
					 char **error);
/*
 * A peer cannot send the batches of an origin: prefer other peers for it. Return false if this node
 * does not pull that origin.
 */
bool rp_pull_refused(RpPull *pull, int peer, const P2pOrigin *origin);
/* Note that the link to a peer failed. It may have been asked for something. */
void rp_pull_unanswered(RpPull *pull, int peer);
/* Write what was received, so that apply can read it. Flush it if a flush is due. */
void rp_pull_store(RpPull *pull);
/* When the next call of rp_pull_store() is due, monotonic; 0 = only after something is received. */
int64 rp_pull_due_us(const RpPull *pull);
/* Flush what was received, and publish it as stored. */
void rp_pull_commit(RpPull *pull);
/* Extend the logs for the next batches. Call it when nothing urgent is left to do. */
void rp_pull_prepare(RpPull *pull);
/* Is a new plan due although no member was heard? (A penalty has ended, or a log was reopened.) */
bool rp_pull_plan_is_stale(const RpPull *pull);

#endif /* RP_PULL_H */
