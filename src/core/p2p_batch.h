/*
 * p2p_batch.h
 *	  Batches: consecutive transactions of one origin, sealed and signed by it. The origin's change
 *	  log, every connection and the log of every other member contain the same bytes.
 *
 *	  offset size
 *	       0    4  magic "P2PB"
 *	       4    1  protocol version in which it is written (p2p_version.h)
 *	       5    1  compression of the body: 0 none, 1 LZ4 block
 *	       6    1  flags: 1 = a part of a large transaction, 2 = not its last part, 4 = tenure,
 *	               8 = hold, 16 = placeholder
 *	       7    1  zero
 *	       8   16  group id
 *	      24   16  origin: node id
 *	      40    4  origin: epoch
 *	      44    8  first seq
 *	      52    8  last seq
 *	      60    4  part (0 unless flag 1)
 *	      64    8  stamp of the last transaction
 *	      72   32  hash of the origin's previous batch (zeros for its first)
 *	     104   32  BLAKE2b-256 of the stored body
 *	     136    4  length of the body as stored
 *	     140    4  length of the body unpacked
 *	     144    v  deps of the first transaction (p2p_put_vector); with flag 4, then u64 tenure;
 *	               with flag 8, then varint held
 *	    144+v  64  Ed25519 signature by the origin of all bytes before it, tag "replp2p batch 1"
 *	    208+v      body as stored
 *
 * The hash of a batch is BLAKE2b-256 of all bytes before its body. The next batch contains this
 * hash. ONLY APPEND to compressions and flags. The first 64 bytes have the same format in every
 * version, so that an older build can still tell the origin and the seqs of a batch.
 */
#ifndef P2P_BATCH_H
#define P2P_BATCH_H

#include "p2p_crypto.h"
#include "p2p_cursor.h"
#include "p2p_vector.h"
#include "p2p_version.h"

/* How the body of a batch is compressed. */
#define P2P_COMPRESSION_NONE 0
#define P2P_COMPRESSION_LZ4 1

/*
 * Sizes in bytes: the header of a batch before its deps, the longest header, and the longest body.
 */
#define P2P_BATCH_FIXED_SIZE 144
#define P2P_BATCH_MAX_HEADER (P2P_BATCH_FIXED_SIZE + P2P_VECTOR_MAX_SIZE + 18 + P2P_SIGNATURE_SIZE)
#define P2P_BATCH_MAX_BODY ((uint32_t) 512 * 1024 * 1024)
/* A body always has room for a row of this size, after its earlier changes. */
#define P2P_BATCH_MAX_ROW ((uint32_t) 475 * 1024 * 1024)

/* The header of a batch in decoded form, with a pointer to the body. */
typedef struct P2pBatch
{
	uint8_t protocol; /* protocol version in which the batch is written */
	P2pId group;
	P2pOrigin origin;
	P2pSpan span; /* the transactions that the batch contains */
	P2pStamp last_stamp;
	uint8_t compression;
	uint8_t previous_hash[P2P_HASH_SIZE]; /* hash of the origin's previous batch */
	P2pVector deps;                       /* deps of the first transaction */
	/*
	 * If not 0, a leader has committed the transactions, and they count only when they are chosen
	 * (p2p_terms.c). They then all have the same deps of other origins.
	 */
	uint64_t tenure;
	/*
	 * This batch and later ones may refer to so many transactions, up to first_seq and with its
	 * earlier parts (p2p_hold.h). 0: they refer to nothing before this batch.
	 */
	uint64_t held;
	bool is_placeholder; /* an empty transaction in a reserve (p2p_reserve.c) */
	uint32_t raw_length; /* length of the uncompressed body */
	/* p2p_batch_parse() and p2p_batch_seal() set the remaining fields. */
	uint8_t body_hash[P2P_HASH_SIZE];
	const uint8_t *body;
	uint32_t body_length;
	const uint8_t *signature;
	uint8_t hash[P2P_HASH_SIZE];
	size_t header_length; /* bytes before the body */
} P2pBatch;

/*
 * Encode and sign the header of a batch. The result goes to `header`, which needs
 * P2P_BATCH_MAX_HEADER bytes. body must be in its stored form, that is, already compressed. The
 * complete batch is the header followed by the body. Sets the fields body, body_length, body_hash,
 * signature, header_length and hash of *batch.
 */
P2pStatus p2p_batch_seal(P2pBatch *batch, const void *body, uint32_t body_length,
						 const uint8_t secret_key[P2P_SECRET_KEY_SIZE], uint8_t *header,
						 size_t capacity);

/*
 * Parse a whole batch into *batch, without verifying its signature or its body. Returns
 * P2P_BAD_VERSION if the batch needs a newer build. Then only the fields protocol, group and origin
 * are valid.
 */
P2pStatus p2p_batch_parse(const void *bytes, size_t length, P2pBatch *batch);
/* The same for the header alone, after which the bytes may end. Sets neither body nor hash. */
P2pStatus p2p_batch_parse_header(const void *bytes, size_t length, P2pBatch *batch);

/*
 * Check that a parsed batch belongs to `group`, that public_key is the key of its origin, and that
 * the body matches the header. This does not check the signature. The caller must already know that
 * the header is genuine, for example because the batch's hash is the previous_hash of a verified
 * batch.
 */
P2pStatus p2p_batch_check(const P2pBatch *batch, const P2pId *group,
						  const uint8_t public_key[P2P_PUBLIC_KEY_SIZE]);

/*
 * Verify that a parsed batch belongs to `group`, that it is signed with public_key, and that the
 * body matches the header. bytes is the encoded batch that was passed to p2p_batch_parse().
 */
P2pStatus p2p_batch_verify(const P2pBatch *batch, const void *bytes, const P2pId *group,
						   const uint8_t public_key[P2P_PUBLIC_KEY_SIZE]);

/*
 * Return whether a batch may follow the last one of a log that is not empty. Usually it must have
 * the hash of that batch. But within a reserve, logs have early batches or placeholders in any mix.
 */
bool p2p_batch_continues(const P2pBatch *batch, const P2pCursor *cursor);
/* Return whether a batch has the hash of the last one of a log. */
bool p2p_batch_is_chained(const P2pBatch *batch, const P2pCursor *cursor);
/* Move the cursor of a log past a batch that is appended to it. */
void p2p_batch_append(const P2pBatch *batch, P2pCursor *cursor);

#endif /* P2P_BATCH_H */
