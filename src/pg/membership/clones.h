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

/*
 * A clone of a member, as this node sees it. This node accepts ("follows") only one incarnation of
 * each member, and regards a competing incarnation as a clone.
 */
typedef struct RpClone
{
	int slot;           /* of the member; RP_SELF = a clone of this node */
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
 * The rival is another server that runs or has run as this node, and of which other members have
 * told this node. All times are monotonic.
 */
typedef struct RpRival
{
	P2pIncarnation incarnation; /* id 0 = none */
	uint64 counter;             /* of its newest state */
	int64 first_us;             /* when this node first heard of the rival */
	int64 alive_us;             /* its last sign of life; 0 = none */
	/* when a member last said that it accepts the rival as this node; 0 = never */
	int64 followed_us;
	int64 followed_since_us; /* since when members have said so without a long gap */
} RpRival;

/*
 * The clones that this node has heard of, in shared memory. RpNode.lock protects the fields,
 * because they are compared with RpNode.members.
 */
typedef struct RpClones
{
	/* Writers: gossip, and backends that serve peers. */
	RpClone entries[RP_MAX_CLONES];
	RpRival rival;
	/*
	 * The time at which an operator called confirm_node() to declare that this server is the node.
	 * The gossip worker resets it to 0 when it has processed the decision.
	 */
	pg_atomic_uint64 decided;
	/*
	 * Not 0 if the operator's decision is valid even when no other member can be asked. This field
	 * is written before `decided`.
	 */
	pg_atomic_uint32 decided_alone;
	pg_atomic_uint64 confirmation; /* of this start, by a member: start_check.c */
} RpClones;

/* A clone that has been silent for this many microseconds is considered stopped. */
#define RP_CLONE_ENDED_US ((int64) rp_dead_after_s * 1000000)

/*
 * Return whether `state`, a signed state of a clone, is newer than the one stored for that clone.
 * An unknown clone gives true.
 */
bool rp_clone_is_news(RpNode *node, const P2pNodeState *state);
/*
 * Store a verified state of a clone of the member in `slot`. health() reports the clone, and gossip
 * passes the state on to the other members.
 */
void rp_clone_keep(RpNode *node, int slot, const P2pNodeState *state);
/*
 * Append the signed states of all running clones to gossip->states, as palloc'd copies. The caller
 * holds RpNode.lock.
 */
void rp_clones_pass_on(RpNode *node, P2pGossip *gossip);
/*
 * Return whether the clone `copy` and the member that it was cloned from are both running. The
 * caller holds RpNode.lock.
 */
bool rp_clone_runs_beside(RpNode *node, const RpClone *copy);
/*
 * Return whether a state of a clone of the member in `slot` has arrived after since_us (monotonic).
 */
bool rp_clone_is_heard(RpNode *node, int slot, int64 since_us);
/*
 * Read the state of the clone RpClones.entries[i], provided that the clone is running and the
 * member itself is silent. This combination means that the member was restored from a backup.
 * Return the slot of the member, or -1 if there is no such state.
 *
 * The state is copied to `memory` (P2P_STATE_MAX_SIZE bytes) and parsed into *state. *heard_us is
 * set to the monotonic time of its arrival.
 */
int rp_clone_read_alone(RpNode *node, int i, uint8 *memory, P2pNodeState *state, int64 *heard_us);
/*
 * Record the network address from which `peer` connects, if the peer is a known clone. `gossip` is
 * the peer's GOSSIP request, which shows its incarnation.
 */
void rp_clone_locate(RpNode *node, const P2pId *peer, const P2pGossip *gossip, const char *address);

/*
 * Record a verified state that has this node's id, and that a member has passed on. If the state is
 * from another incarnation, update RpClones.rival.
 */
void rp_rival_hear(RpNode *node, const P2pNodeState *state);
/*
 * Check in a member's message `gossip` whether the member accepts the incarnation in RpClones.rival
 * as this node. If so, record the time there.
 */
void rp_rival_follow(RpNode *node, const P2pGossip *gossip);
/*
 * Return whether another server runs as this node, or whether that cannot be ruled out yet. Only
 * the gossip worker calls this.
 */
bool rp_rival_may_run(RpNode *node);

/* Return whether this node has a link to another member. Without one, its incarnation stays young.
 */
bool rp_any_member_connected(RpNode *node);

/*
 * Create the incarnation of this server start unless it exists, and set or clear RP_FAULT_CLONE.
 * Return true if this call created the incarnation, and the node has run before. Only the gossip
 * worker calls this.
 */
bool rp_clones_begin(RpNode *node);

/*
 * Decide whether this server counts as the node or as a clone, and accept or refuse writes
 * accordingly. If may_decide is true, also carry out a pending confirm_node() of an operator. Only
 * the gossip worker calls this.
 */
void rp_clones_judge(RpNode *node, bool may_decide);

/* Return whether this server counts as the node, but a member has just followed another one. */
bool rp_rival_misleads(RpNode *node);

#endif /* RP_MEMBERSHIP_CLONES_H */
