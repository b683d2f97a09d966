/*
 * group.h
 *	  A group whose sessions take advisory locks by the rules of src/core/p2p_locks.c.
 */
#ifndef LOCKS_GROUP_H
#define LOCKS_GROUP_H

#include "p2p_lock_grants.h"
#include "p2p_locks.h"
#include "random.h"

enum
{
	NODES = P2P_MAX_MEMBERS,
	SESSIONS = 2, /* of each node */
	KEYS = 3,
	MAX_HELD = 2,
	MAX_IN_FLIGHT = 256,
	SECOND_US = 1000000,
	DEAD_AFTER_US = 10 * SECOND_US
};

typedef struct Held
{
	P2pLockWish wish;
	bool left_out[NODES];
} Held;

typedef struct Session
{
	int nheld;
	Held held[MAX_HELD];
	bool is_waiting;
	P2pLockRequest request;
	int64_t repeat_us;
	int64_t probe_us;
	uint32_t round;
	int64_t apply_waits_us; /* since when only apply is missing; or 0 */
} Session;

typedef struct Node
{
	int64_t down_until_us; /* 0 = it runs */
	int64_t apply_stuck_until_us;
	int64_t capture_stuck_until_us;
	int64_t gossip_us; /* its next step */
	int64_t clock_offset_us;
	int64_t sweep_us;
	bool uses_locks;
	bool retires;
	P2pLocks locks;
	Session sessions[SESSIONS];

	/* These survive a crash. The position of a commit is its seq. */
	uint64_t committed;
	uint64_t captured;
	uint64_t applied[NODES];
	uint64_t last_commit[KEYS][2]; /* under an exclusive lock, and under a shared one */
} Node;

typedef struct InFlight
{
	int from;
	int to;
	int64_t due_us;
	P2pLockMessage message;
} InFlight;

typedef struct Group
{
	Random random;
	int64_t now_us;
	uint32_t loss_percent;
	uint32_t delay_us;
	bool may_deadlock; /* sessions take their locks in any order */
	bool was_cut;      /* or a node was away for long */
	bool is_cut[NODES][NODES];
	bool takes_new_locks;
	Node nodes[NODES];
	int nin_flight;
	InFlight in_flight[MAX_IN_FLIGHT];

	const char *wrong;
	uint64_t ntaken;
	uint64_t ndeadlocks;
} Group;

/* node.c */
P2pLockServer node_server(Group *g, int node);
bool nodes_are_in_contact(const Group *g, int a, int b);
void node_start(Group *g, int node);
void node_crash(Group *g, int node, int64_t for_us);
/* One step of gossip, capture or apply. */
void node_step(Group *g, int node);
/* Return whether a session has a lock on its node that conflicts with a wish. */
bool session_holds(const Session *session, const P2pLockWish *wish);

/* session.c */
void session_step(Group *g, int node, Session *session);
/* Follow a search for a deadlock that a member has sent. */
void probe_hear(Group *g, int node, int from, const P2pLockMessage *message);

#endif /* LOCKS_GROUP_H */
