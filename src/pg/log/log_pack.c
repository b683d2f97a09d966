/*
 * log_pack.c
 *	  Compression of batch bodies: LZ4 if it saves enough, otherwise none. With a greater
 *	  replp2p.compression_level, LZ4 searches longer. The format is the same.
 *
 * The origin packs a body once, before it seals the batch. Relays pass on the packed bytes. Small
 * bodies are not packed, nor those that would shrink by less than an eighth: unpacking them on
 * every node would cost more than it saves.
 *
 * The signature of a batch does not make its lengths trustworthy: a peer may have signed anything.
 * p2p_batch_parse() has limited the memory that a body may ask for (LZ4 compresses by a factor of
 * at most 255). Here the unpacked bytes must fill that memory exactly.
 */
#include "postgres.h"

#include <lz4.h>
#include <lz4hc.h>

#include "log/changelog.h"
#include "log/log_pack.h"
#include "support/settings.h"

#define PACK_MIN_LENGTH 256
#define PACK_MIN_GAIN 8 /* 1/8 of the length */

/* Return how many bytes rp_log_pack() may need for a body of this length. */
size_t
rp_log_pack_bound(uint32 length)
{
	if (length > LZ4_MAX_INPUT_SIZE)
		return 0;
	return (size_t) LZ4_compressBound((int) length);
}

/* Pack body into `packed` if that saves enough; *out points to the bytes to store. */
uint8
rp_log_pack(const void *body, uint32 length, void *packed, const void **out, uint32 *out_length)
{
	*out = body;
	*out_length = length;
	if (length > PACK_MIN_LENGTH && length <= P2P_BATCH_MAX_BODY)
	{
		int worth = (int) (length - length / PACK_MIN_GAIN);
		/* LZ4 stops early if the result would exceed this size. */
		int size = rp_compression_level == 0
					   ? LZ4_compress_default(body, packed, (int) length, worth)
					   : LZ4_compress_HC(body, packed, (int) length, worth, rp_compression_level);

		if (size > 0)
		{
			*out = packed;
			*out_length = (uint32) size;
			return P2P_COMPRESSION_LZ4;
		}
	}
	return P2P_COMPRESSION_NONE;
}

/* Unpack a batch's LZ4 body into memory of raw_length bytes. */
P2pStatus
rp_log_unpack_into(const P2pBatch *batch, void *memory)
{
	int size = LZ4_decompress_safe((const char *) batch->body, memory, (int) batch->body_length,
								   (int) batch->raw_length);

	return (size >= 0 && (uint32) size == batch->raw_length) ? P2P_OK : P2P_CORRUPT;
}
