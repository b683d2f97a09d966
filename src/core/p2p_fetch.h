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
 * A value has the form of p2p_copy.h, and src/pg/values/codec.h says what its bytes are. The answer
 * has the form of COPY_REPLY: u8 result, and then
 *
 *	  ROWS		  a vector that covers the transactions visible in the snapshot; a vector that
 *				  covers the schema changes among them. Then for each row a tag and, after the tag
 *				  ROW, its values. Then the tag END or MORE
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

/* What a FETCH request asks the holder for. ONLY APPEND. */
typedef enum P2pFetchStep
{
	/* the row of each given key, in order; P2P_FETCH_TAG_MORE means that later keys are left out */
	P2P_FETCH_KEYS = 1,
	/* the first rows of a query; P2P_FETCH_TAG_MORE means that the cursor has more rows */
	P2P_FETCH_QUERY = 2,
	P2P_FETCH_MORE = 3, /* the next rows of the cursor */
	P2P_FETCH_OPEN = 4, /* only take the snapshot, and send no rows */
	/*
	 * only release the snapshots and cursors that are not in P2pFetch.kept; the request names no
	 * table
	 */
	P2P_FETCH_RELEASE = 5,
	P2P_FETCH_STATISTICS = 6, /* a row of planner statistics for each column, as texts */
	/* send no rows, only confirm that the holder is in its own list of replicas */
	P2P_FETCH_CONFIRM = 7
} P2pFetchStep;

/* The first byte of a holder's answer to FETCH. ONLY APPEND. */
typedef enum P2pFetchResult
{
	P2P_FETCH_ROWS = 1,        /* success; the rows follow */
	P2P_FETCH_CATCHING_UP = 2, /* the holder lacks part of P2pFetch.seen, but is catching up */
	/* it lacks part of `seen` and is not catching up, or the table is locked */
	P2P_FETCH_BEHIND = 3,
	P2P_FETCH_NO_REPLICA = 4, /* it has no readable replica, or none in the requested snapshot */
	P2P_FETCH_UNFIT = 5,      /* it refuses the query, or the request does not fit its table */
	P2P_FETCH_FAILED = 6,     /* the query has raised an error */
	P2P_FETCH_SHELL = 7       /* only for CONFIRM: the node is sound, and its table is a shell */
} P2pFetchResult;

/* The byte before each row, and after the last row, in a holder's answer to FETCH. ONLY APPEND. */
typedef enum P2pFetchTag
{
	P2P_FETCH_TAG_END = 0,   /* the answer ends, and is complete */
	P2P_FETCH_TAG_MORE = 1,  /* the answer ends, but more rows or keys remain */
	P2P_FETCH_TAG_ROW = 2,   /* the values of a row follow */
	P2P_FETCH_TAG_NO_ROW = 3 /* the next requested key has no row */
} P2pFetchTag;

/*
 * Number of values that follow P2P_FETCH_UNFIT or P2P_FETCH_FAILED in an answer: SQLSTATE, message,
 * detail and hint.
 */
#define P2P_FETCH_ERROR_FIELDS 4

/*
 * Maximum size in bytes of each P2pBytes field of a P2pFetch. Five fields of this size fit into a
 * request.
 */
#define P2P_FETCH_MAX_BLOCK ((size_t) 768 * 1024)

/* A range of bytes within a message. */
typedef struct P2pBytes
{
	const uint8_t *bytes;
	size_t length;
} P2pBytes;

/*
 * A FETCH request, with which a node asks a holder for rows of a placed table. The head of this
 * file gives the format of the P2pBytes fields.
 */
typedef struct P2pFetch
{
	P2pFetchStep step;
	/* the sender's number for the snapshot; 0 = take a new one, and do not keep it */
	uint32_t snapshot;
	uint32_t cursor;   /* QUERY, MORE: the sender's number for the cursor */
	uint32_t max_rows; /* QUERY, MORE: maximum number of rows in this answer */
	P2pBytes kept;     /* numbers of the snapshots and cursors that the sender still needs */
	char schema[64];
	char table[64];
	char owner[64]; /* of the sender's table */
	P2pBytes columns;
	P2pBytes query;
	P2pBytes collations;
	P2pBytes values;
	P2pVector seen; /* the holder must apply these transactions before it takes a snapshot */
} P2pFetch;

/* Write a FETCH request, including the byte with the message kind. */
void p2p_put_fetch(P2pWriter *w, const P2pFetch *fetch);

/*
 * Read a FETCH request. r must be positioned after the byte with the message kind. All P2pBytes
 * fields then point into the message.
 */
P2pStatus p2p_get_fetch(P2pReader *r, P2pFetch *fetch);

/* Return whether the request lists the snapshot or cursor with this number as still needed. */
bool p2p_fetch_keeps(const P2pFetch *fetch, uint32_t number);

#endif /* P2P_FETCH_H */
