/*
 * world.h
 *	  The simulated group.
 *
 * The static structure `world` contains the whole state of a run. It points only to itself and to
 * the arena. So a run starts by resetting the state of the last one, and never calls malloc.
 */
#ifndef SIM_WORLD_H
#define SIM_WORLD_H

#include <setjmp.h>

#include "node_state.h"

#define MAX_EVENTS 200
#define MAX_MESSAGES 256
#define MAX_REPLY 8 /* batches in one reply */

typedef enum MessageKind
{
	MESSAGE_GOSSIP,
	MESSAGE_GOSSIP_REPLY,
	MESSAGE_PULL,
	MESSAGE_BATCHES,
	MESSAGE_EVICTED
} MessageKind;

typedef struct Message
{
	uint8_t kind;
	uint8_t from;
	uint8_t to;
	uint8_t nbatches;
	uint32_t sent;
	P2pStamp asked_at;    /* clock of the node that asked */
	P2pStamp time;        /* clock of the node that answers */
	bool gone[MAX_NODES]; /* trimmed here */
	bool wanted[MAX_NODES];
	bool from_start[MAX_NODES];
	uint32_t after[MAX_NODES];
	const State *states[MAX_NODES];
	Batch *batches[MAX_REPLY];
} Message;

typedef enum EventKind
{
	EVENT_CLIENT,
	EVENT_CRASH,
	EVENT_CUT,
	EVENT_HEAL,
	EVENT_CLOCK,
	EVENT_JOIN,
	EVENT_LEAVE,
	EVENT_WORKER,
	EVENT_SPEED,
	EVENT_PAUSE,
	EVENT_EVICT
} EventKind;

/* Moments at which a crash is more likely to find something. */
enum
{
	ARM_NONE,
	ARM_CAPTURED,
	ARM_APPENDED,
	ARM_SYNCED,
	ARM_APPLIED,
	ARM_STORED,
	ARM_APPLYING,
	ARM_COPYING,
	ARM_OVERTAKEN,
	ARM_OUT,
	ARM_NOTED,
	ARMS
};

/* An event that happens to the group from outside. */
typedef struct Event
{
	uint8_t kind;
	uint8_t node;
	uint8_t peer;
	uint8_t nops;
	bool async;
	bool power;     /* crash: of the whole machine; worker: a sync failed */
	bool deleted;   /* removed by schedule_shrink() */
	uint32_t order; /* order within one tick */
	uint32_t tick;
	int64_t amount;
	Op ops[MAX_OPS];
} Event;

/* The settings of one seed. */
typedef struct Profile
{
	uint32_t nnodes;
	uint32_t nkeys;
	bool balanced;   /* no worker is much slower than another */
	uint32_t bursts; /* of clients' transactions */
	uint32_t joins;  /* weight of joins among the faults */
	uint32_t evictions;
	uint32_t ntables;
	uint32_t horizon;
	uint32_t loss; /* percent */
	uint32_t duplicates;
	uint32_t net_weight;
	int64_t tick_us;
	int64_t skew_us;
	int64_t max_skew_us;
} Profile;

typedef struct World
{
	uint64_t seed;
	bool verbose;
	uint32_t tick;
	int64_t jumped_us; /* time added at the end of a run */
	bool ending;
	bool fresh; /* the schedule was just drawn */
	Profile profile;
	uint32_t nevents;
	Event events[MAX_EVENTS];
	uint32_t nnodes; /* including former ones */
	uint32_t nlocals;
	uint32_t nvalues;
	Random network;
	bool cut[MAX_NODES][MAX_NODES];    /* from, to */
	bool evicts[MAX_NODES][MAX_NODES]; /* for checks: [by][evicted] */
	uint32_t rtt[MAX_NODES][MAX_NODES];
	uint32_t nmessages;
	Message messages[MAX_MESSAGES];
	P2pOrigin origins[MAX_NODES];
	/* For checks: the durable transactions of each origin, which can never change. */
	uint32_t nregistered[MAX_NODES];
	Captured *registered[MAX_NODES][MAX_SEQ];
	/* transactions that any node has stored, durable or not */
	uint32_t nknown[MAX_NODES];
	Captured *known[MAX_NODES][MAX_SEQ];
	const Batch *batches[MAX_NODES][MAX_SEQ];
	Local *flushed[MAX_NODES][MAX_SEQ]; /* in WAL order */
	uint32_t nflushed[MAX_NODES];
	jmp_buf stop;
	char violation[512];
	uint64_t steps;
	uint64_t conflicts;
	uint64_t applied;
	Node nodes[MAX_NODES];
} World;

extern World world;

/* Return the time that a node's clock shows. */
P2pStamp node_clock(const Node *node);
/* Send a message. It can get lost, and is dropped if too many are under way. */
void message_send(Message *m);
/* Make a vector from an array of seqs by node. */
void vector_build(P2pVector *v, const uint32_t *seqs);
/*
 * Like vector_build(), but in the arena, for a vector that no longer changes. It is allocated only
 * up to its count, because the core reads no further.
 */
const P2pVector *vector_keep(const uint32_t *seqs);
/* Return a component. Faster than p2p_vector_get: the first byte of the id identifies the node. */
uint32_t vector_seq(const P2pVector *v, uint32_t node);
/* Print an event of a run with a trace. */
#define TRACE(...) \
	do \
	{ \
		if (world.verbose) \
			trace(__VA_ARGS__); \
	} while (0)
void trace(const char *format, ...) __attribute__((format(printf, 1, 2)));
/* Stop the run and report a violation: jump to world.stop. */
void violation(const char *format, ...) __attribute__((format(printf, 1, 2), noreturn));

#endif /* SIM_WORLD_H */
