/*
 * p2p_dictionary.c
 *	  Collects the headers of batches and the descriptions of tables.
 */
#include "p2p_dictionary.h"

#include <string.h>

#include "p2p_body.h"
#include "p2p_message.h"

/* The tag and the number of a RELATION item. The number differs from body to body. */
#define RELATION_PREFIX 2

/* Append bytes to an area, at *next or else at its start. */
static void
area_add(uint8_t *area, size_t size, size_t *next, const uint8_t *bytes, size_t length)
{
	if (length > size)
		return;
	if (length > size - *next)
		*next = 0;
	memcpy(area + *next, bytes, length);
	*next += length;
}

static bool
area_has(const uint8_t *area, size_t size, const uint8_t *bytes, size_t length)
{
	const uint8_t *end = area + size;

	for (const uint8_t *at = area; (size_t) (end - at) >= length; at++)
	{
		at = memchr(at, bytes[0], (size_t) (end - at) - length + 1);
		if (at == NULL || memcmp(at, bytes, length) == 0)
			return at != NULL;
	}
	return false;
}

static void
tables_learn(P2pDictionary *dictionary, const P2pBatch *batch, void *memory)
{
	uint8_t *area = dictionary->bytes + P2P_DICTIONARY_HEADERS;
	P2pBodyReader body;
	P2pItem item;

	p2p_body_reader_init(&body, memory, batch->body, batch->body_length, &batch->deps);
	for (size_t start = 0; p2p_body_next(&body, &item) == P2P_OK; start = body.reader.pos)
	{
		const uint8_t *described;
		size_t length;

		if (item.tag != P2P_TAG_RELATION)
			continue;
		described = batch->body + start + RELATION_PREFIX;
		length = body.reader.pos - start - RELATION_PREFIX;
		if (area_has(area, dictionary->tables_length, described, length))
			continue;
		area_add(area, P2P_DICTIONARY_TABLES, &dictionary->next_table, described, length);
		if (dictionary->tables_length < dictionary->next_table)
			dictionary->tables_length = dictionary->next_table;
	}
}

/* The next batch of the origin has the hash of this one. */
static void
header_learn(P2pDictionary *dictionary, const P2pBatch *batch, const uint8_t *header)
{
	area_add(dictionary->bytes, P2P_DICTIONARY_HEADERS, &dictionary->next_header, header,
			 batch->header_length - P2P_SIGNATURE_SIZE);
	area_add(dictionary->bytes, P2P_DICTIONARY_HEADERS, &dictionary->next_header, batch->hash,
			 P2P_HASH_SIZE);
}

void
p2p_dictionary_learn(P2pDictionary *dictionary, const uint8_t *message, size_t length, void *memory)
{
	P2pReader r;
	P2pBlock bytes;
	P2pBatch batch;

	p2p_reader_init(&r, message, length);
	if (p2p_get_u8(&r) == P2P_MSG_PUSH)
		(void) p2p_get_u64(&r);
	while (p2p_pull_reply_next(&r, &bytes) == P2P_OK &&
		   p2p_batch_parse(bytes.bytes, bytes.length, &batch) == P2P_OK)
	{
		header_learn(dictionary, &batch, bytes.bytes);
		if (batch.compression == P2P_COMPRESSION_NONE)
			tables_learn(dictionary, &batch, memory);
	}
}
