/*
 * history.h
 *	  Histories: transactions with their operations, and the rows that they make.
 */
#ifndef EXHAUSTIVE_HISTORY_H
#define EXHAUSTIVE_HISTORY_H

#include "p2p_resolve.h"

#define MAX_TXNS 6
#define MAX_KEYS 3
#define MAX_NODES 3
#define MAX_OPS 3                   /* of one transaction */
#define MAX_VERSIONS (2 * MAX_TXNS) /* of one key */

#define ANCIENT_IMAGE 200 /* of the rows that exist at the start */
#define ANCIENT_COLUMN 1000

/* Where columns are merged, an image has two of four bits. The unique value belongs to column 0. */
#define N_COLUMNS 2
#define COLUMN_BITS(c) (0xF << 4 * (c))

/* One operation on one key, as its origin recorded it. */
typedef struct Op
{
	uint8_t key;
	uint8_t step;
	P2pOp op;
	uint8_t image;     /* 1 .. 250: all columns except the merged one */
	uint8_t changed;   /* where columns are merged; bit c: it has set column c of the image */
	uint8_t reads;     /* for by_statement; bit c: it has read column c */
	int16_t column;    /* the merged column */
	int16_t delta;     /* what was added to it */
	uint8_t unique[2]; /* 0: NULL */
} Op;

typedef struct Txn
{
	uint8_t origin;
	unsigned past; /* bit i: has seen transaction i; its own bit is not set */
	bool truncate;
	int change; /* index in the changes of the setting, or -1 */
	int nops;
	Op ops[MAX_OPS];
	const char *text; /* for messages: the operation, its key and its variant */
	int key;
	int variant;
	P2pVersion version;
	P2pVector deps;
} Txn;

/* Transactions in the order of their versions. */
typedef struct History
{
	int n;
	bool old_rows; /* every key has a row at the start */
	Txn txns[MAX_TXNS];
} History;

/* The row of a key. If image is 0, there is none. */
typedef struct Row
{
	uint8_t image;
	uint8_t writer; /* 1 + transaction that wrote it; 0: it is older */
	bool raw;       /* as a local client wrote it */
	bool displaced;
	int16_t column;
	uint8_t unique[2]; /* only if a setting is both tracked and unique */
} Row;

static inline bool
in(unsigned set, int i)
{
	return (set >> i & 1) != 0;
}

#endif /* EXHAUSTIVE_HISTORY_H */
