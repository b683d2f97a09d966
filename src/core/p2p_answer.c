/*
 * p2p_answer.c
 *	  Read the answers to COPY, COMPARE and FETCH.
 *
 * An answer is checked before the caller allocates memory for it. A count or length in an answer is
 * accepted only if the answer really contains that many bytes.
 */
#include "p2p_answer.h"

#include <string.h>

#include "p2p_body.h"

#define HASHED_ROW_SIZE (P2P_COMPARE_KEY_SIZE + 8 + P2P_COMPARE_PLACE_SIZE)

void
p2p_put_value_start(P2pWriter *w, P2pBytes value)
{
	p2p_put_u8(w, value.bytes == NULL);
	p2p_put_varint(w, value.length);
}

P2pBytes
p2p_get_value(P2pReader *r)
{
	bool is_null = p2p_get_bool(r);
	P2pBytes value;

	value.bytes = p2p_get_block(r, is_null ? 0 : P2P_ANSWER_MAX_VALUE, &value.length);
	if (is_null)
		value.bytes = NULL;
	return value;
}

P2pStatus
p2p_get_list(P2pReader *r, uint32_t *ncolumns, uint32_t *nrows)
{
	P2pReader ahead;
	size_t nvalues = 0;

	*ncolumns = p2p_get_u32(r);
	for (ahead = *r; p2p_reader_left(&ahead) > 0; nvalues++)
		(void) p2p_get_value(&ahead);
	if (ahead.bad || *ncolumns == 0 || nvalues % *ncolumns != 0)
		return P2P_CORRUPT;
	if (*ncolumns > P2P_MAX_COLUMNS || nvalues > INT32_MAX)
		return P2P_TOO_LARGE;
	*nrows = (uint32_t) (nvalues / *ncolumns);
	return P2P_OK;
}

P2pStatus
p2p_get_columns(P2pReader *r, bool *binary, uint32_t *ncolumns, P2pReader *names)
{
	*binary = p2p_get_bool(r);
	*ncolumns = p2p_get_u32(r);
	if (*ncolumns > P2P_MAX_COLUMNS)
		return P2P_TOO_LARGE;
	*names = *r;
	for (uint32_t i = 0; i < *ncolumns; i++)
	{
		P2pBytes name = p2p_get_value(r);

		if (name.length == 0 || name.length >= P2P_NAME_SIZE ||
			memchr(name.bytes, '\0', name.length) != NULL)
			return P2P_CORRUPT;
	}
	return r->bad ? P2P_CORRUPT : P2P_OK;
}

P2pStatus
p2p_get_sums(P2pReader *r, P2pSums *sums)
{
	p2p_get_vector(r, &sums->vector);
	for (uint32_t i = 0; i < P2P_COMPARE_RANGES; i++)
		sums->sums[i] = p2p_get_u64(r);
	sums->last.length = p2p_get_u32(r);
	sums->last.bytes = p2p_get_bytes(r, sums->last.length);
	if (r->bad || p2p_reader_left(r) > 0)
		return P2P_CORRUPT;
	return sums->last.length > P2P_COMPARE_MAX_BORDER ? P2P_TOO_LARGE : P2P_OK;
}

P2pStatus
p2p_get_hashes(P2pReader *r, P2pHashes *hashes)
{
	p2p_get_vector(r, &hashes->vector);
	hashes->known = p2p_get_bool(r);
	hashes->judged = p2p_get_bool(r);
	hashes->nchanges = p2p_get_u32(r);
	/* divide, because the product can overflow a size_t of 32 bits */
	if (hashes->nchanges > p2p_reader_left(r) / P2P_COMPARE_KEY_SIZE)
		return P2P_CORRUPT;
	hashes->changes = p2p_get_bytes(r, (size_t) hashes->nchanges * P2P_COMPARE_KEY_SIZE);
	return r->bad || p2p_reader_left(r) % HASHED_ROW_SIZE != 0 ? P2P_CORRUPT : P2P_OK;
}

bool
p2p_hashes_next(P2pReader *r, P2pHashedRow *row)
{
	if (p2p_reader_left(r) < HASHED_ROW_SIZE)
		return false;
	row->key = p2p_get_bytes(r, P2P_COMPARE_KEY_SIZE);
	row->hash = p2p_get_u64(r);
	row->place = p2p_get_u64(r);
	return true;
}

P2pStatus
p2p_get_fetched(P2pReader *r, uint32_t nkeys, P2pVector *vector, const uint8_t **fetched)
{
	p2p_get_vector(r, vector);
	*fetched = p2p_get_bytes(r, nkeys);
	for (uint32_t i = 0; i < nkeys && !r->bad; i++)
	{
		if ((*fetched)[i] < P2P_FETCHED_ROW || (*fetched)[i] > P2P_FETCHED_LATER)
			return P2P_BAD_VERSION;
	}
	return r->bad ? P2P_CORRUPT : P2P_OK;
}

P2pStatus
p2p_get_fetch_result(P2pReader *r, P2pFetchResult *result, P2pVector *vector, P2pVector *schema)
{
	uint8_t found = p2p_get_u8(r);

	if (found == P2P_FETCH_ROWS)
	{
		p2p_get_vector(r, vector);
		p2p_get_vector(r, schema);
	}
	if (r->bad)
		return P2P_CORRUPT;
	if (found < P2P_FETCH_ROWS || found > P2P_FETCH_SHELL)
		return P2P_BAD_VERSION;
	*result = (P2pFetchResult) found;
	return P2P_OK;
}

P2pStatus
p2p_get_fetch_tag(P2pReader *r, P2pFetchStep step, P2pFetchTag *tag)
{
	uint8_t found = p2p_get_u8(r);

	if (r->bad || found > P2P_FETCH_TAG_NO_ROW ||
		(found == P2P_FETCH_TAG_NO_ROW && step != P2P_FETCH_KEYS) ||
		(found <= P2P_FETCH_TAG_MORE) != (p2p_reader_left(r) == 0))
		return P2P_CORRUPT;
	*tag = (P2pFetchTag) found;
	return P2P_OK;
}
