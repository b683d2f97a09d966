/*
 * transaction.h
 *	  Transactions: as a client made them, as capture has read them, and in batches.
 */
#ifndef SIM_TRANSACTION_H
#define SIM_TRANSACTION_H

#include "p2p_cursor.h"
#include "p2p_numbers.h"
#include "p2p_vector.h"

#define MAX_NODES 10 /* 7, and those that join */
#define NTABLES 2
#define MAX_KEYS 4
#define MAX_OPS 4      /* of one transaction of a client */
#define MAX_CHANGES 10 /* of any transaction: one can freeze all other nodes */
#define MAX_SUBOPS (2 * MAX_CHANGES)

typedef enum OpKind
{
	OP_INSERT,
	OP_UPDATE,
	OP_DELETE,
	OP_MOVE,
	OP_TRUNCATE,
	OP_ADMIT,
	OP_LEAVE,
	OP_EVICT,
	OP_FREEZE,
	OP_GIVE,
	OP_TAKE
} OpKind;

/*
 * One operation as it was done. MOVE: from key to key2. ADMIT, EVICT: node `key`. FREEZE: node
 * `key`, of which seqs up to `value` are stored. GIVE, TAKE: sequence numbers to or from node
 * `key`.
 */
typedef struct Op
{
	uint8_t kind;
	uint8_t table;
	uint8_t key;
	uint8_t key2;
	uint32_t value;
	const P2pNumbers *numbers; /* ADMIT, GIVE, TAKE */
} Op;

/*
 * A transaction of a client as it really happened. Only the checks may use this knowledge, not the
 * model of the system. A pointer to it also says which transaction wrote a row.
 */
typedef struct Local
{
	uint8_t origin;
	uint8_t nops;
	bool flushed; /* the client may have been told */
	bool lost;    /* lost in a crash before the flush */
	uint32_t number;
	Op ops[MAX_CHANGES];
	uint32_t past[MAX_NODES]; /* seqs that its node had applied, in the order of its WAL */
	uint32_t ordinal;         /* its number in that WAL, which must be its seq */
	P2pStamp above_applied;   /* greatest stamp applied before it: its stamp must be greater */
	P2pStamp above_begun;     /* the same for lookups that apply had begun on its keys */
	bool is_out;              /* another node has stored it */
	bool registered;          /* durable in a log: it can never change */
	uint32_t first_number;    /* the sequence numbers that its node used: this one, ... */
	uint32_t step;            /* ... and those that follow in steps; 0 = none */
	P2pVersion version;       /* stamp 0: capture has not read it */
} Local;

/* A captured transaction. */
typedef struct Captured
{
	Local *local;
	uint32_t seq;
	uint32_t xid;
	P2pStamp stamp;
	const P2pVector *deps; /* allocated only up to its count */
} Captured;

typedef struct Batch
{
	uint8_t origin;
	uint32_t count;
	P2pSpan span;
	P2pStamp last_stamp;
	uint8_t previous[P2P_HASH_SIZE];
	uint8_t hash[P2P_HASH_SIZE];
	Captured *transactions[];
} Batch;

/* One row operation of the current transaction. */
typedef struct SubOp
{
	uint8_t kind; /* OP_..., without OP_MOVE */
	uint8_t table;
	uint8_t key;
	uint32_t value;
	const P2pNumbers *numbers;
} SubOp;

/* Return whether a transaction changes this key. */
bool local_touches(const Local *local, uint32_t table, uint32_t key);
/* Return whether two transactions change the same key. */
bool locals_meet(const Local *a, const Local *b);
/*
 * Find the state in which a transaction leaves a key. Return false if it does not change the key.
 */
bool local_result(const Local *local, uint32_t table, uint32_t key, bool *exists, uint32_t *value);
/* Return the row operations of a transaction. An update of a key is a delete and an update. */
uint32_t local_subops(const Local *local, SubOp *subops);

#endif /* SIM_TRANSACTION_H */
