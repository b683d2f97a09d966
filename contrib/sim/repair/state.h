/*
 * state.h
 *	  The nodes, their rows, and the repair. Sets of transactions and of keys are bits.
 */
#ifndef REPAIR_STATE_H
#define REPAIR_STATE_H

#include <stdbool.h>
#include <stdint.h>

#include "p2p_resolve.h"

#define MAX_NODES 3
#define MAX_KEYS 2
#define MAX_TRANSACTIONS 3

/* the node that repairs, and the one whose rows it takes */
#define HERE 0
#define DONOR 1

/* Values of rows. An update adds 1 to a counter, and stores a value of its own in other tables. */
#define NO_ROW 0
#define AFTER_DELETE 10 /* where a counter goes on */
#define INSERTED 20
#define FIRST 30
#define PLANTED 40
#define UPDATED 50 /* + transaction */

/* What a transaction does, and where. */
typedef struct Plan
{
	int home;
	P2pOp op;
	int key;
} Plan;

typedef struct Setting
{
	const char *name;
	int nodes;
	int keys;
	int transactions;
	bool hides; /* snapshots show commits later than the WAL */
	bool aside; /* the table was set aside on the node that repairs */
	/* All of these are tried. */
	bool counter;
	int first;   /* the row of the first key */
	int planted; /* the same on the node that repairs */
	Plan plans[MAX_TRANSACTIONS];
	int ahead; /* a node whose clock is ahead of the others */
} Setting;

typedef struct Transaction
{
	uint8_t stamp; /* 0: has not happened */
	uint8_t deps;  /* what its node had applied */
} Transaction;

typedef struct Row
{
	uint8_t value;
	uint8_t writer; /* 1 + transaction; 0: none, so that it is older than everything */
} Row;

typedef struct Node
{
	uint8_t applied; /* its own ones included */
	uint8_t captured;
	uint8_t hidden;            /* committed, but snapshots do not show them yet */
	uint8_t ack;               /* what the node that repairs has heard last */
	uint8_t mature;            /* the last mature ack there */
	uint8_t deleted[MAX_KEYS]; /* 1 + transaction */
	Row rows[MAX_KEYS];
	Row before[MAX_KEYS]; /* what snapshots show while the writer is hidden */
} Node;

/* Whether the node that repairs has set the table aside: its clients cannot write to it then. */
typedef enum Aside
{
	NOT_ASIDE,
	ASIDE,        /* it passes over the changes of other nodes */
	ASIDE_COPYING /* it applies them again, while it repairs */
} Aside;

typedef enum Phase
{
	IDLE,
	LISTING,
	FETCHED,
	LOCKED,
	CHECKED
} Phase;

typedef struct Repair
{
	uint8_t phase;
	uint8_t stable;            /* S */
	uint8_t listed;            /* nodes */
	uint8_t wanted;            /* keys that it may repair */
	uint8_t shown;             /* by the donor's snapshot */
	uint8_t read;              /* what was captured when it requested the rows */
	uint8_t trimmed;           /* transactions after S that the change logs do not have any more */
	uint8_t rewritten;         /* the rows here have other places than in the list */
	uint8_t rows[2][MAX_KEYS]; /* values here and at the donor */
} Repair;

typedef struct State
{
	uint16_t setting;  /* number */
	uint8_t forgotten; /* versions that the node that repairs has forgotten */
	uint8_t different; /* keys that may have a wrong row there, and were not repaired */
	uint8_t aside;     /* Aside */
	uint8_t passed;    /* transactions that it has passed over */
	Transaction transactions[MAX_TRANSACTIONS];
	Node nodes[MAX_NODES];
	Repair repair;
	uint8_t unused[3];
} State;

#endif /* REPAIR_STATE_H */
