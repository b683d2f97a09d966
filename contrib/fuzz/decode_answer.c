/*
 * decode_answer.c
 *	  The answers to COPY, COMPARE and FETCH. The first byte of an input is a FuzzAnswer.
 *
 * Each function reads an answer as the server does, and writes what it has read again by the
 * documented format. If the answer was accepted, that must give the same bytes.
 */
#include <string.h>

#include "p2p_answer.h"
#include "p2p_body.h"

#include "decoders.h"

/* Read a value, and write it again. */
static P2pBytes
value_copy(P2pReader *r, P2pWriter *w)
{
	P2pBytes value = p2p_get_value(r);

	FUZZ_REQUIRE(value.bytes == NULL ? value.length == 0 : !r->bad);
	p2p_put_value_start(w, value);
	p2p_put_bytes(w, value.bytes, value.length);
	return value;
}

static bool
list_copy(P2pReader *r, P2pWriter *w)
{
	uint32_t ncolumns;
	uint32_t nrows;

	if (p2p_get_list(r, &ncolumns, &nrows) != P2P_OK)
		return false;
	FUZZ_REQUIRE(ncolumns > 0 && ncolumns <= INT32_MAX && (uint64_t) ncolumns * nrows < r->length);
	p2p_put_u32(w, ncolumns);
	for (uint32_t i = 0; i < ncolumns * nrows; i++)
		(void) value_copy(r, w);
	FUZZ_REQUIRE(p2p_reader_left(r) == 0);
	return true;
}

static bool
columns_copy(P2pReader *r, P2pWriter *w)
{
	P2pReader names;
	uint32_t ncolumns;
	bool binary;

	if (p2p_get_columns(r, &binary, &ncolumns, &names) != P2P_OK)
		return false;
	p2p_put_u8(w, binary);
	p2p_put_u32(w, ncolumns);
	for (uint32_t i = 0; i < ncolumns; i++)
	{
		P2pBytes name = value_copy(&names, w);

		FUZZ_REQUIRE(name.bytes != NULL && name.length < P2P_NAME_SIZE);
	}
	return true;
}

static bool
sums_copy(P2pReader *r, P2pWriter *w)
{
	static P2pSums sums;

	if (p2p_get_sums(r, &sums) != P2P_OK)
		return false;
	FUZZ_REQUIRE(sums.last.length <= P2P_COMPARE_MAX_BORDER && p2p_reader_left(r) == 0);
	p2p_put_vector(w, &sums.vector);
	for (int i = 0; i < P2P_COMPARE_RANGES; i++)
		p2p_put_u64(w, sums.sums[i]);
	p2p_put_u32(w, (uint32_t) sums.last.length);
	p2p_put_bytes(w, sums.last.bytes, sums.last.length);
	return true;
}

static bool
hashes_copy(P2pReader *r, P2pWriter *w)
{
	static P2pHashes hashes;
	P2pHashedRow row;

	if (p2p_get_hashes(r, &hashes) != P2P_OK)
		return false;
	p2p_put_vector(w, &hashes.vector);
	p2p_put_u8(w, hashes.known);
	p2p_put_u8(w, hashes.judged);
	p2p_put_u32(w, hashes.nchanges);
	p2p_put_bytes(w, hashes.changes, (size_t) hashes.nchanges * P2P_COMPARE_KEY_SIZE);
	while (p2p_hashes_next(r, &row))
	{
		p2p_put_bytes(w, row.key, P2P_COMPARE_KEY_SIZE);
		p2p_put_u64(w, row.hash);
		p2p_put_u64(w, row.place);
	}
	FUZZ_REQUIRE(p2p_reader_left(r) == 0);
	return true;
}

/* A byte with the number of keys that were asked for precedes the answer. */
static bool
fetched_copy(P2pReader *r, P2pWriter *w)
{
	static P2pVector vector;
	uint8_t nkeys = p2p_get_u8(r);
	const uint8_t *fetched;

	if (p2p_get_fetched(r, nkeys, &vector, &fetched) != P2P_OK)
		return false;
	p2p_put_u8(w, nkeys);
	p2p_put_vector(w, &vector);
	p2p_put_bytes(w, fetched, nkeys);
	for (int i = 0; i < nkeys; i++)
		FUZZ_REQUIRE(fetched[i] >= P2P_FETCHED_ROW && fetched[i] <= P2P_FETCHED_LATER);
	return true;
}

/* A byte with the step of the request precedes the answer. A row has one value. */
static bool
fetch_copy(P2pReader *r, P2pWriter *w)
{
	static P2pVector vector;
	static P2pVector schema;
	uint8_t step = p2p_get_u8(r);
	P2pFetchResult result;
	P2pFetchTag tag;

	if (p2p_get_fetch_result(r, &result, &vector, &schema) != P2P_OK)
		return false;
	p2p_put_u8(w, step);
	p2p_put_u8(w, result);
	if (result != P2P_FETCH_ROWS)
		return true;
	p2p_put_vector(w, &vector);
	p2p_put_vector(w, &schema);
	do
	{
		if (p2p_get_fetch_tag(r, step, &tag) != P2P_OK)
			return false;
		FUZZ_REQUIRE(tag != P2P_FETCH_TAG_NO_ROW || step == P2P_FETCH_KEYS);
		p2p_put_u8(w, tag);
		if (tag == P2P_FETCH_TAG_ROW)
			(void) value_copy(r, w);
	} while (tag >= P2P_FETCH_TAG_ROW);
	FUZZ_REQUIRE(p2p_reader_left(r) == 0);
	return true;
}

static bool (*const copies[])(P2pReader *r, P2pWriter *w) = {
	[FUZZ_LIST] = list_copy,     [FUZZ_COLUMNS] = columns_copy, [FUZZ_SUMS] = sums_copy,
	[FUZZ_HASHES] = hashes_copy, [FUZZ_FETCHED] = fetched_copy, [FUZZ_FETCH] = fetch_copy,
};

void
fuzz_answer(const uint8_t *bytes, size_t length)
{
	P2pReader r = fuzz_reader(bytes, length);
	P2pWriter w = fuzz_writer();
	uint8_t answer = p2p_get_u8(&r);

	p2p_put_u8(&w, answer);
	if (answer < sizeof(copies) / sizeof(copies[0]) && copies[answer](&r, &w))
		FUZZ_REQUIRE(!r.bad && !w.overflow && w.length == r.pos &&
					 memcmp(w.data, bytes, w.length) == 0);
}
