/*
 * p2p_fetch.h
 *	  FETCH: a node without a replica of a table asks a holder for rows (src/pg/placement).
 *
 *	  FETCH		  u8 step, vector seen, u32 snapshot, u32 cursor, u32 max_rows, block kept,
 *				  text schema, text table, block columns, block query, block collations, block
 *				  values
 *
 *	  kept		  u32 each: the snapshots and cursors that the sender still needs
 *	  columns	  for each column of the answer: value name, type
 *	  collations  for each collation that affects the answer: value schema, value name, value order
 *	  values	  KEYS: varint columns, their types, and then the values of each key.
 *				  QUERY: type and value of each parameter
 *	  type		  value schema, value name
 *
 * A value has the form of p2p_copy.h, and src/pg/rows/codec.h says what its bytes are. The answer
 * has the form of COPY_REPLY: u8 result, and then
 *
 *	  ROWS		  a vector that covers the transactions visible in the snapshot; a vector that
 *				  covers the schema changes among them. Then for each row a mark and, after the mark
 *				  ROW, its values. Then the mark END or MORE
 *	  UNFIT		  as FAILED
 *	  FAILED	  value SQLSTATE, value message, value detail, value hint
 *	  others	  nothing
 *
 * The holder keeps a snapshot or a cursor under the number that the sender has chosen, as long as
 * each request lists that number in kept.
 */
#ifndef P2P_FETCH_H
#define P2P_FETCH_H

#include "p2p_vector.h"

/* ONLY APPEND. */
typedef enum P2pFetchStep
{
	P2P_FETCH_KEYS = 1,    /* a mark for each key, in their order; MORE: later keys are left out */
	P2P_FETCH_QUERY = 2,   /* the first rows of a query; MORE: the cursor has more rows */
	P2P_FETCH_MORE = 3,    /* the next rows of the cursor */
	P2P_FETCH_OPEN = 4,    /* no rows: only take the snapshot */
	P2P_FETCH_RELEASE = 5, /* no table: only release what is not kept */
	P2P_FETCH_STATISTICS = 6, /* a row of planner statistics for each column, as texts */
	P2P_FETCH_CONFIRM = 7     /* no rows: is the holder in its own list of replicas? */
} P2pFetchStep;

/* ONLY APPEND. */
typedef enum P2pFetchResult
{
	P2P_FETCH_ROWS = 1,
	P2P_FETCH_CATCHING_UP = 2, /* the holder lacks part of `seen`, but is catching up */
	P2P_FETCH_BEHIND = 3,      /* it is not catching up, or the table is locked */
	P2P_FETCH_NO_REPLICA = 4,  /* it has no readable replica, or none in that snapshot */
	P2P_FETCH_UNFIT = 5,       /* it refuses the query, or the request does not fit its table */
	P2P_FETCH_FAILED = 6       /* the query has raised an error */
} P2pFetchResult;

/* ONLY APPEND. */
typedef enum P2pFetchMark
{
	P2P_MARK_END = 0,
	P2P_MARK_MORE = 1,
	P2P_MARK_ROW = 2,
	P2P_MARK_NO_ROW = 3 /* for this key */
} P2pFetchMark;

/* Number of values after UNFIT and FAILED. */
#define P2P_FETCH_ERROR_FIELDS 4
/* Maximum size of a block in bytes. Five blocks of this size fit into a request. */
#define P2P_FETCH_MAX_BLOCK ((size_t) 768 * 1024)

/* Bytes in a message. */
typedef struct P2pBytes
{
	const uint8_t *bytes;
	size_t length;
} P2pBytes;

typedef struct P2pFetch
{
	P2pFetchStep step;
	uint32_t snapshot; /* 0: take a new snapshot, and do not keep it */
	uint32_t cursor;   /* QUERY, MORE */
	uint32_t max_rows; /* QUERY, MORE: limit for this answer */
	P2pBytes kept;
	char schema[64];
	char table[64];
	P2pBytes columns;
	P2pBytes query;
	P2pBytes collations;
	P2pBytes values;
	P2pVector seen; /* the holder applies this before it takes a snapshot */
} P2pFetch;

void p2p_put_fetch(P2pWriter *w, const P2pFetch *fetch);
/* Read FETCH after its kind. All blocks then point into the message. */
P2pStatus p2p_get_fetch(P2pReader *r, P2pFetch *fetch);
/* Return whether a request lists a snapshot or a cursor as still needed. */
bool p2p_fetch_keeps(const P2pFetch *fetch, uint32_t number);

#endif /* P2P_FETCH_H */
