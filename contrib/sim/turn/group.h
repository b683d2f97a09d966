/*
 * group.h
 *	  A group whose nodes change the schema in turns, and the events that can happen to it.
 */
#ifndef TURN_GROUP_H
#define TURN_GROUP_H

#include "p2p_turn.h"

#define NODES P2P_MAX_MEMBERS
#ifndef RECORDS
#define RECORDS 48 /* in the log of one node */
#endif
#ifndef MESSAGES
#define MESSAGES 3 /* of one node that can still arrive */
#endif

typedef enum RecordKind
{
	COMMAND,
	END,
	ADMISSION,
	DSN,   /* its author becomes a spoke, or stops being one */
	FREEZE /* the first one of a node is its eviction */
} RecordKind;

/* A transaction in the change log of a node. Sets of nodes are bit masks. */
typedef struct Record
{
	uint8_t kind;
	uint8_t deps[NODES];
	uint8_t rank, forcer, count; /* the turn of a command or an end */
	uint8_t subject;             /* the tie-breaker, the new member, or the evicted one */
	uint8_t voters;
	uint8_t previous; /* the last command that its author had run when the transaction began */
} Record;

/* What a node has applied or committed, and what follows from that. */
typedef struct Database
{
	P2pTurnLog turn_log;
	uint8_t applied[NODES];
	uint8_t known;         /* the present and former members */
	uint8_t gone;          /* the former ones */
	uint8_t frozen[NODES]; /* by each node */
	uint8_t spokes;
	uint8_t last_command; /* 0 = none */
} Database;

/* How far a node is in the update from a release whose spokes are voters. */
typedef enum Release
{
	ALL_UPDATED, /* and the node has learned that */
	UPDATED,
	OLD
} Release;

typedef struct Node
{
	P2pTurn turn;
	P2pTurnRecord disk;
	P2pTurnMessage messages[MESSAGES]; /* the newest one first */
	Database db;
	Database flushed; /* what survives a crash, and what other nodes can get */
	Record log[RECORDS];
	uint8_t suspects; /* the nodes that it takes for dead */
	uint8_t release;
	uint8_t waits_since;
	uint8_t entered_after; /* last_command when the open schema transaction began */
	bool is_busy;
	bool exists;
	bool is_idle;
	bool retires;
	bool has_joined;
} Node;

typedef struct Group
{
	Node nodes[NODES];
	const char *wrong; /* the invariant that is broken, or NULL */
	uint8_t evicted;
	uint8_t sponsors;
	uint8_t clock;
	uint8_t forces; /* how many turns were forced, up to 2 */
	int commands;
} Group;

/* What node i can do. The first ones concern another node, too. */
typedef enum Event
{
	HEAR,      /* the newest message of the other node */
	HEAR_LATE, /* its oldest one */
	APPLY,     /* its next record */
	SUSPECT,   /* take it for dead, or for alive again */
	EVICT,
	CLOSE, /* write a freeze of it */
	WAIT,  /* a transaction begins to wait for the turn */
	GIVE_UP,
	ENTER,
	FORCE,
	COMMIT,
	ABORT,
	REST, /* the idle second passes */
	END_TURN,
	FLUSH,
	CRASH,
	RETIRE, /* or go into service again */
	ADMIT,
	FINISH_JOIN,
	SET_DSN,
	UPDATE, /* go to the next Release */
	EVENTS
} Event;

#define FIRST_OWN_EVENT WAIT

extern const char *const event_names[EVENTS];

/* Make a group of n voters, of which node 0 is the tie-breaker. */
void group_init(Group *g, int n);
/* Let an event happen to node i. Returns false if it cannot. It may set g->wrong. */
bool group_happen(Group *g, Event event, int i, int other);
/* Let node i follow the rules, and publish its message. */
void node_step(Group *g, int i);
/*
 * Repair all faults, and let the work end. Then check that the nodes are equal, and that they can
 * change the schema, also while one of them is down, or all spokes are. It may set g->wrong.
 */
void group_check_end(Group *g);

#endif /* TURN_GROUP_H */
