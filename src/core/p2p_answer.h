/*
 * p2p_answer.h
 *	  Read the answers to COPY, COMPARE and FETCH. p2p_copy.h, p2p_compare.h and p2p_fetch.h have
 *	  their formats.
 *
 * A node writes an answer piece by piece while it reads its tables (src/pg/transfer,
 * src/pg/compare, src/pg/placement). So this file has a write function only for single values. All
 * pointers that these functions return point into the answer. They do not check that a text is
 * valid in the encoding of the database.
 */
#ifndef P2P_ANSWER_H
#define P2P_ANSWER_H

#include "p2p_compare.h"
#include "p2p_fetch.h"

/*
 * Maximum size in bytes of one value in an answer. With its header, a value of this size still fits
 * into one allocation of the server.
 */
#define P2P_ANSWER_MAX_VALUE (((size_t) 1 << 30) - 5)

/* Maximum number of bytes that p2p_put_value_start() writes. */
#define P2P_VALUE_START_MAX_SIZE 11

/*
 * Write the null flag and the length of one value of an answer. The caller appends the bytes of the
 * value. value.bytes is NULL for a null value.
 */
void p2p_put_value_start(P2pWriter *w, P2pBytes value);

/*
 * Read one value of an answer. The result points into the answer. Its field `bytes` is NULL if the
 * value is null, or if r->bad is set.
 */
P2pBytes p2p_get_value(P2pReader *r);

/*
 * Check an answer that is a list of values (p2p_copy.h), and read its numbers of columns and rows.
 * Both numbers are below 2^31. Afterwards, r is positioned at the first value.
 */
P2pStatus p2p_get_list(P2pReader *r, uint32_t *ncolumns, uint32_t *nrows);

/*
 * Read the column names at the start of an answer to a COPY request for rows (p2p_copy.h). *binary
 * is set to whether the rows are in binary format. *names is set to a reader from which
 * p2p_get_value() reads the *ncolumns names. Each name has 1 to 63 bytes.
 */
P2pStatus p2p_get_columns(P2pReader *r, bool *binary, uint32_t *ncolumns, P2pReader *names);

/* The answer to the COMPARE request SUMS (p2p_compare.h). */
typedef struct P2pSums
{
	P2pVector vector; /* the transactions visible in the answering node's snapshot */
	uint64_t sums[P2P_COMPARE_RANGES]; /* the sum of the row hashes in each range of keys */
	/* the key at which the answering node ended the piece of the table; may be empty */
	P2pBytes last;
} P2pSums;

/* Read the whole answer to the COMPARE request SUMS. sums->last points into the answer. */
P2pStatus p2p_get_sums(P2pReader *r, P2pSums *sums);

/* The start of the answer to the COMPARE request HASHES (p2p_compare.h). */
typedef struct P2pHashes
{
	P2pVector vector; /* the transactions visible in the answering node's snapshot */
	bool known;       /* does the node know which keys have changed after P2pCompare.since? */
	bool judged;      /* has it judged its displaced rows after P2pCompare.covers? */
	uint32_t nchanges;
	const uint8_t *changes; /* hashes of the changed keys, P2P_COMPARE_KEY_SIZE bytes each */
} P2pHashes;

/* One row in the answer to the COMPARE request HASHES. */
typedef struct P2pHashedRow
{
	const uint8_t *key; /* hash of the key, P2P_COMPARE_KEY_SIZE bytes */
	uint64_t hash;      /* hash of the row */
	uint64_t place;     /* location of the row on the answering node */
} P2pHashedRow;

/*
 * Check the whole answer to the COMPARE request HASHES, and read its start into *hashes. Then read
 * the rows with p2p_hashes_next().
 */
P2pStatus p2p_get_hashes(P2pReader *r, P2pHashes *hashes);

/*
 * Read the next row of an answer that p2p_get_hashes() has checked. Returns false if no row is
 * left.
 */
bool p2p_hashes_next(P2pReader *r, P2pHashedRow *row);

/*
 * Read the start of the answer to the COMPARE request P2P_COMPARE_FETCH, which asked for nkeys
 * keys. *vector is set to the vector of the answering node's snapshot. *fetched is set to an array
 * with one byte for each key. Each byte is a P2pFetched.
 */
P2pStatus p2p_get_fetched(P2pReader *r, uint32_t nkeys, P2pVector *vector, const uint8_t **fetched);

/*
 * Read the start of a holder's answer to the message FETCH (p2p_fetch.h). If *result is
 * P2P_FETCH_ROWS, two vectors are set, too: *vector covers the transactions visible in the holder's
 * snapshot, and *schema covers the schema changes among them.
 */
P2pStatus p2p_get_fetch_result(P2pReader *r, P2pFetchResult *result, P2pVector *vector,
							   P2pVector *schema);

/*
 * Read the next tag in a holder's answer to FETCH. A tag is a byte that says whether a row
 * follows. step is the step of the request. P2P_FETCH_TAG_END and P2P_FETCH_TAG_MORE are valid only
 * as the last byte of the answer.
 */
P2pStatus p2p_get_fetch_tag(P2pReader *r, P2pFetchStep step, P2pFetchTag *tag);

#endif /* P2P_ANSWER_H */
