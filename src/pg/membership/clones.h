/*
 * clones.h
 *	  Detects clones: second servers that were started from a node's files, and claim to be that
 *	  node.
 *
 * core/p2p_incarnation.h has the rules. Called by the gossip worker and by backends that serve
 * peers.
 */
#ifndef RP_MEMBERSHIP_CLONES_H
#define RP_MEMBERSHIP_CLONES_H

#include "node/shmem.h"
#include "support/settings.h"

#include "p2p_message.h"

/* A clone of a member: an incarnation that this node does not follow. */
typedef struct RpClone
{
	int slot;           /* RP_SELF: a clone of this node */
	uint64 incarnation; /* 0 = this entry is free */
	uint64 counter;     /* of its newest state */
	TimestampTz found_at;
	int64 first_us;   /* monotonic; when its first state arrived */
	int64 heard_us;   /* monotonic; when its newest state arrived */
	char address[64]; /* from which it connects to this node; '' = unknown */
	uint32 state_length;
	uint8 state_bytes[P2P_STATE_MAX_SIZE];
} RpClone;

#define RP_MAX_CLONES 4

/*
 * Another incarnation of this node that members know. All times are monotonic.
 */
typedef struct RpRival
{
	P2pIncarnation incarnation; /* id 0 = none */
	uint64 counter;             /* of its newest state */
	int64 first_us;             /* when this node first heard of it */
	int64 alive_us;             /* its last sign of life; 0 = none */
	int64 followed_us;          /* when a member last said that it follows the rival; 0 = never */
	int64 followed_since_us;
} RpRival;

/* Lock: RpNode.lock, because these fields are compared with RpNode.members. */
typedef struct RpClones
{
	/* Writers: gossip, and backends that serve peers. */
	RpClone entries[RP_MAX_CLONES];
	RpRival rival;
	/*
	 * Time of an operator's decision that this server is the node; gossip resets it to 0 when done.
	 */
	pg_atomic_uint64 decided;
	/* The decision also counts if no other member can be asked. It is written before `decided`. */
	pg_atomic_uint32 decided_alone;
} RpClones;

/* A clone that has been silent for this long is considered stopped. */
#define RP_CLONE_ENDED_US ((int64) rp_dead_after_s * 1000000)

/* Return whether this state of a clone is newer than the stored state of that clone. */
bool rp_clone_is_news(RpNode *node, const P2pNodeState *state);
/* Store the verified state of a clone, for health() and for the other members. */
void rp_clone_keep(RpNode *node, int slot, const P2pNodeState *state);
/* Append the states of all running clones to gossip. The caller holds RpNode.lock. */
void rp_clones_pass_on(RpNode *node, P2pGossip *gossip);
/* Return whether a clone and the member itself are both running. The caller holds RpNode.lock. */
bool rp_clone_runs_beside(RpNode *node, const RpClone *copy);
/* Return whether a clone of a member was heard since this time (monotonic). */
bool rp_clone_is_heard(RpNode *node, int slot, int64 since_us);
/*
 * Read the state of the i-th clone into memory (P2P_STATE_MAX_SIZE bytes), if the clone is running
 * and the member itself is silent. The member was then restored from a backup. Return the slot of
 * the member, or -1.
 */
int rp_clone_read_alone(RpNode *node, int i, uint8 *memory, P2pNodeState *state, int64 *heard_us);
/*
 * If the peer is a known clone, record the address from which it connects. gossip is its request.
 */
void rp_clone_locate(RpNode *node, const P2pId *peer, const P2pGossip *gossip, const char *address);

/* Record a verified state of another incarnation of this node, which a member has passed on. */
void rp_rival_hear(RpNode *node, const P2pNodeState *state);
/* Record whether a member follows the rival, according to the digest that it has sent. */
void rp_rival_follow(RpNode *node, const P2pGossip *gossip);
/* Return whether another server runs as this node, or may run. Gossip only. */
bool rp_rival_may_run(RpNode *node);

/*
 * rp_clones_begin() creates the incarnation of this server start. It returns true if it did so, and
 * the node has run before. rp_clones_judge() decides whether this server counts as the node.
 * may_decide: an operator's decision for this server can be carried out now. Both are for gossip
 * only.
 */
bool rp_clones_begin(RpNode *node);
void rp_clones_judge(RpNode *node, bool may_decide);

#endif /* RP_MEMBERSHIP_CLONES_H */
