/*
 * clones.h
 *	  Nodes that run twice, because somebody has started a copy of their disk.
 *
 * core/p2p_incarnation.h has the rules. Called by the gossip worker and by backends that serve
 * peers.
 */
#ifndef RP_MEMBERSHIP_CLONES_H
#define RP_MEMBERSHIP_CLONES_H

#include "node/shmem.h"
#include "support/settings.h"

#include "p2p_message.h"

/* Another copy of a member, which this node does not follow. */
typedef struct RpClone
{
	int slot;           /* RP_SELF: another copy of this node */
	uint64 incarnation; /* 0 = this entry is free */
	uint64 counter;     /* of its newest state */
	TimestampTz found_at;
	int64 first_us;   /* monotonic; when its first state arrived */
	int64 heard_us;   /* the same for its newest one */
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
	int64 alive_us;             /* when it has last shown that it still runs; 0 = it has not */
	int64 followed_us;          /* when a member last said that it follows it; 0 = never */
	int64 followed_since_us;
} RpRival;

/* Lock: RpNode.lock, because they are compared with the members. */
typedef struct RpClones
{
	/* Writers: gossip, and backends that serve peers. */
	RpClone entries[RP_MAX_CLONES];
	RpRival rival;
	/* Time of an operator's decision that this copy is the node; 0 = gossip has taken it. */
	pg_atomic_uint64 decided;
	/* The decision also counts if no other member can be asked. It is written before `decided`. */
	pg_atomic_uint32 decided_alone;
} RpClones;

/* A copy that has not been heard for this time has ended. */
#define RP_CLONE_ENDED_US ((int64) rp_dead_after_s * 1000000)

/*
 * A member has another copy than the one that this node follows. Is this state newer than what is
 * known?
 */
bool rp_clone_is_news(RpNode *node, const P2pNodeState *state);
/* Keep its verified state, for health() and for the other members. */
void rp_clone_keep(RpNode *node, int slot, const P2pNodeState *state);
/* Append the states of all such copies to gossip. The caller holds RpNode.lock. */
void rp_clones_pass_on(RpNode *node, P2pGossip *gossip);
/* Return whether a copy and the member itself are both running. The caller holds RpNode.lock. */
bool rp_clone_runs_beside(RpNode *node, const RpClone *copy);
/* Return whether a copy of a member was heard since this time (monotonic). */
bool rp_clone_is_heard(RpNode *node, int slot, int64 since_us);
/*
 * Read the state of the i-th copy to memory of P2P_STATE_MAX_SIZE, if the member itself has ended:
 * it has come back with an older copy of its files. Return the slot of the member, or -1.
 */
int rp_clone_read_alone(RpNode *node, int i, uint8 *memory, P2pNodeState *state, int64 *heard_us);
/* A copy of a member connects from this address. gossip is its request. */
void rp_clone_locate(RpNode *node, const P2pId *peer, const P2pGossip *gossip, const char *address);

/* A member knows this verified state, of another incarnation of this node. */
void rp_rival_hear(RpNode *node, const P2pNodeState *state);
/* A member has sent its digest, which says what it follows. */
void rp_rival_follow(RpNode *node, const P2pGossip *gossip);
/* Return whether another copy of this node runs, or may run. Gossip only. */
bool rp_rival_may_run(RpNode *node);

/*
 * Begin a start of the server, and decide whether this copy of the node counts. Gossip only.
 * rp_clones_begin returns whether the node has just started, and not for the first time.
 * may_decide: an operator's decision for this copy can be carried out now.
 */
bool rp_clones_begin(RpNode *node);
void rp_clones_judge(RpNode *node, bool may_decide);

#endif /* RP_MEMBERSHIP_CLONES_H */
