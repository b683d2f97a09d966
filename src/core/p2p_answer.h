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

/* Maximum size of a value in bytes. With its header, it fits into one allocation of the server. */
#define P2P_ANSWER_MAX_VALUE (((size_t) 1 << 30) - 5)
#define P2P_VALUE_START_MAX_SIZE 11

/* Write the null flag and the length of a value. value.bytes is NULL for a null value. */
void p2p_put_value_start(P2pWriter *w, P2pBytes value);
/* Read a value. Its bytes are NULL if it is null, or if the reader is bad. */
P2pBytes p2p_get_value(P2pReader *r);

/* Check a list, and read its size. Then r is at the first value. Both numbers are below 2^31. */
P2pStatus p2p_get_list(P2pReader *r, uint32_t *ncolumns, uint32_t *nrows);
/* Read the start of an answer with rows. names gets ncolumns values of 1 to 63 bytes. */
P2pStatus p2p_get_columns(P2pReader *r, bool *binary, uint32_t *ncolumns, P2pReader *names);

/* The answer to SUMS. */
typedef struct P2pSums
{
	P2pVector vector;
	uint64_t sums[P2P_COMPARE_RANGES];
	P2pBytes last; /* key at which the node has ended the piece; may be empty */
} P2pSums;

P2pStatus p2p_get_sums(P2pReader *r, P2pSums *sums);

/* The answer to HASHES. */
typedef struct P2pHashes
{
	P2pVector vector;
	bool known;
	uint32_t nchanges;
	const uint8_t *changes; /* hashes of keys */
} P2pHashes;

typedef struct P2pHashedRow
{
	const uint8_t *key;
	uint64_t hash;
	uint64_t place;
} P2pHashedRow;

/*
 * Check the whole answer, and read its start. Then call p2p_hashes_next() for each row, until it
 * returns false.
 */
P2pStatus p2p_get_hashes(P2pReader *r, P2pHashes *hashes);
bool p2p_hashes_next(P2pReader *r, P2pHashedRow *row);

/* Read the start of the answer to FETCH of COMPARE. *fetched has a P2pFetched for each key. */
P2pStatus p2p_get_fetched(P2pReader *r, uint32_t nkeys, P2pVector *vector, const uint8_t **fetched);

/* Read the start of the answer to FETCH. The vectors are set only for P2P_FETCH_ROWS. */
P2pStatus p2p_get_fetch_result(P2pReader *r, P2pFetchResult *result, P2pVector *vector,
							   P2pVector *schema);
/* Read the next mark of the answer to FETCH. END and MORE are valid only as the last byte. */
P2pStatus p2p_get_fetch_mark(P2pReader *r, P2pFetchStep step, P2pFetchMark *mark);

#endif /* P2P_ANSWER_H */
