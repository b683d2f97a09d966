/*
 * group.h
 *	  A group that elects its leader by src/core/p2p_terms.c, and the events that can happen in it.
 */
#ifndef TERMS_GROUP_H
#define TERMS_GROUP_H

#include "p2p_spoke_terms.h"
#include "p2p_terms.h"

#define NODES P2P_MAX_MEMBERS /* with the former members */
#define LOG_SIZE 31
#define LEASE_MS 3000
#define PROBATION_LEASES 2

typedef uint8_t Seqs[NODES];

typedef struct Transaction
{
	uint64_t tenure;
	Seqs deps;
	Seqs free_writes; /* Group.free_writes when it was committed */
	uint8_t admits;   /* a node, or 0 */
	bool is_shown;    /* a client has seen it */
	bool is_passed;   /* a node has passed over it, or undone it */
	bool is_sent;     /* another node has stored it, and not its placeholder */
} Transaction;

typedef struct Node
{
	P2pElector e;
	P2pTermRecord disk;
	bool is_gone;
	bool is_relay;
	uint32_t hubs;   /* of a spoke, one bit each; else 0 */
	uint32_t spokes; /* as far as it knows */
	uint32_t priority;
	P2pObstacle trouble;

	int sponsor;      /* 1 + the node by which it joins; 0 when it is active */
	uint32_t members; /* as far as it knows, one bit each */
	int64_t clock_us; /* by so much, its clock has jumped */
	Seqs stored;
	Seqs applied;
	uint32_t placeholders[NODES]; /* the stored seqs of each origin that are such, one bit each */
	uint8_t unflushed;            /* the own transactions after stored[self], which a crash loses */
	uint64_t early_tenure;        /* as in the last position of its log */
	P2pReserve reserve;
	uint8_t visible;  /* the later own transactions wait for a majority */
	uint32_t undone;  /* the own transactions that its tables lack, one bit each */
	bool is_writing;  /* a client was allowed to write, and has not committed yet */
	uint64_t writing; /* the tenure that it has seen there */
	Transaction log[LOG_SIZE + 1];
} Node;

typedef struct Group
{
	int64_t now_us;
	bool trusts_clocks;
	bool sends_early;
	uint32_t regained; /* transactions that a leader has lost, and got back into its tables */
	int n;
	Seqs shown;       /* of each origin, the last transaction of a tenure that a client has seen */
	Seqs free_writes; /* and the last one that it has committed without a leader */
	const char *wrong;
	Node nodes[NODES];
} Group;

typedef struct Message
{
	int from;
	int to;
	bool is_reply;
	int64_t sent_us; /* of the request */
	P2pVoteMessage vote_message;
} Message;

P2pOrigin origin_of(int i);
/* Create a group of n nodes without a leader. */
void group_init(Group *g, int n);

/* Return whether two nodes have links. */
bool are_linked(const Group *g, int a, int b);
/* Let a node learn which nodes are spokes now. */
void spokes_learn(Group *g, int i);

/* Update the facts of a node, and return its state. Call node_leave() after changing that. */
P2pElector *node_enter(Group *g, int i);
void node_leave(Group *g, int i);

/* Let a node act on the time, and do the task of its election state. */
void node_work(Group *g, int i);
/* Let a node begin or stop sending early, as its election state says. */
void node_capture(Group *g, int i);
/* Let a node lose its memory, and what it has not flushed. */
void node_crash(Group *g, int i);
/* Flush the first own transaction that is not flushed. Returns false if there is none. */
bool node_flush(Group *g, int i);
/* Store the next transaction of an origin, or regain an own one. False if `from` lacks it. */
bool node_pull(Group *g, int i, int from, int origin);
void node_apply(Group *g, int i);
/* Add a node with the tables of a sponsor. */
void node_join(Group *g, int sponsor);
/* Give a node with void commits the tables of a donor, if that has all that the node has applied.
 */
void node_rewind(Group *g, int i, int donor);

/* Make a request. Returns false if the node has nothing to say. */
bool message_make(Group *g, int from, int to, Message *m);
/* Deliver a message. Returns true if it has become a reply. */
bool message_deliver(Group *g, Message *m);
/* Make and deliver a request and its reply. */
void messages_exchange(Group *g, int from, int to);

void client_read(Group *g, int i);
/* Begin a write, or commit and flush the one that has begun. */
void client_write(Group *g, int i);
/* The same, but a leader does not flush if it may send the transaction early. */
void client_write_early(Group *g, int i);
/* Write a table that is writable anywhere. */
void client_write_anywhere(Group *g, int i);

/* Let all events happen once, without a fault. */
void group_round(Group *g);

#endif /* TERMS_GROUP_H */
