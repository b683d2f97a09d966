/*
 * packing.c
 *	  Compresses the messages of a session that carry small batches or gossip.
 *
 * Small batches are sent as PACKED: the kind, then an LZ4 block that refers to the dictionary of
 * its direction (core/p2p_dictionary.h). A larger message is sent as it is. Its batches are
 * compressed already, and repeat little.
 *
 * Gossip is sent as DELTA (core/p2p_delta.c). A server does so only if its client does.
 *
 * Called by link.c on the client, and by session.c on the server.
 */
#include "postgres.h"

#include <lz4.h>

#include "utils/memutils.h"

#include "p2p_body.h"

#include "link/packing.h"

/* The longest message that is packed. It is part of the protocol. */
#define MAX_LENGTH 16384

void
rp_packing_begin(RpPacking *packing, MemoryContext memory)
{
	if (packing->sent != NULL)
		pfree(packing->sent);
	if (packing->received != NULL)
		pfree(packing->received);
	if (packing->gossip_sent != NULL)
		pfree(packing->gossip_sent);
	if (packing->gossip_received != NULL)
		pfree(packing->gossip_received);
	*packing = (RpPacking) {memory};
}

static P2pDictionary *
dictionary_of(const RpPacking *packing, P2pDictionary **dictionary)
{
	if (*dictionary == NULL)
		*dictionary = MemoryContextAllocZero(packing->memory, sizeof(P2pDictionary));
	return *dictionary;
}

static void *
reader_memory(void)
{
	static void *memory = NULL;

	if (memory == NULL)
		memory = MemoryContextAlloc(TopMemoryContext, p2p_body_reader_memory());
	return memory;
}

static P2pDeltaBases *
bases_of(const RpPacking *packing, P2pDeltaBases **bases)
{
	if (*bases == NULL)
	{
		*bases = MemoryContextAlloc(packing->memory, sizeof(P2pDeltaBases));
		p2p_delta_begin(*bases);
	}
	return *bases;
}

static P2pBlock
gossip_pack(RpPacking *packing, const uint8 *message, size_t length)
{
	P2pWriter w;

	p2p_writer_init(&w, palloc(p2p_delta_size(length)), p2p_delta_size(length));
	p2p_put_delta(&w, bases_of(packing, &packing->gossip_sent), message, length);
	Assert(!w.overflow);
	return (P2pBlock) {w.data, w.length};
}

static bool
gossip_unpack(RpPacking *packing, P2pBlock *message)
{
	P2pDeltaBases *bases = bases_of(packing, &packing->gossip_received);
	P2pReader r;
	size_t length;
	uint8 *plain;

	p2p_reader_init(&r, message->bytes + 1, message->length - 1);
	length = p2p_get_delta_length(&r);
	plain = palloc(length);
	*message = (P2pBlock) {plain, length};
	return p2p_get_delta(&r, bases, plain, length) == P2P_OK;
}

P2pBlock
rp_pack(RpPacking *packing, const void *message, size_t length)
{
	static char packed[1 + LZ4_COMPRESSBOUND(MAX_LENGTH)] = {P2P_MSG_PACKED};
	static LZ4_stream_t stream;
	const uint8 *bytes = message;
	P2pDictionary *dictionary;
	int size;

	if (length > 0 && (bytes[0] == P2P_MSG_GOSSIP ||
					   (bytes[0] == P2P_MSG_GOSSIP_REPLY && packing->gossip_received != NULL)))
		return gossip_pack(packing, bytes, length);
	if (length < P2P_BATCH_FIXED_SIZE || length > MAX_LENGTH ||
		(bytes[0] != P2P_MSG_PULL_REPLY && bytes[0] != P2P_MSG_PUSH))
		return (P2pBlock) {message, length};
	dictionary = dictionary_of(packing, &packing->sent);
	(void) LZ4_loadDict(&stream, (const char *) dictionary->bytes,
						(int) p2p_dictionary_length(dictionary));
	size = LZ4_compress_fast_continue(&stream, message, packed + 1, (int) length,
									  sizeof(packed) - 1, 1);
	if (size <= 0)
		return (P2pBlock) {message, length};
	p2p_dictionary_learn(dictionary, message, length, reader_memory());
	return (P2pBlock) {(const uint8 *) packed, 1 + (size_t) size};
}

bool
rp_unpack(RpPacking *packing, P2pBlock *message)
{
	static uint8 plain[MAX_LENGTH];
	P2pDictionary *dictionary;
	int length;

	if (message->bytes[0] == P2P_MSG_DELTA)
		return gossip_unpack(packing, message);
	if (message->bytes[0] != P2P_MSG_PACKED)
		return true;
	dictionary = dictionary_of(packing, &packing->received);
	length = LZ4_decompress_safe_usingDict((const char *) message->bytes + 1, (char *) plain,
										   (int) message->length - 1, sizeof(plain),
										   (const char *) dictionary->bytes,
										   (int) p2p_dictionary_length(dictionary));
	if (length <= 0)
		return false;
	*message = (P2pBlock) {plain, (size_t) length};
	p2p_dictionary_learn(dictionary, plain, message->length, reader_memory());
	return true;
}
