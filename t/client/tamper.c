/*
 * tamper.c
 *	  Change a batch in a segment of a change log, so that its relay serves it.
 *
 *	  tamper SEGMENT SEQ HOW [KEYFILE]
 *
 * Finds the batch with transaction SEQ, changes it in place, and corrects the CRC-32C of the
 * record. HOW is one of:
 *
 *	  body        flip a bit at the end of the body
 *	  front       flip a bit at its beginning
 *	  resign      change nothing, but sign with the key in KEYFILE
 *	  previous    another previous hash, signed with the key in KEYFILE
 *	  group       another group, signed with the key in KEYFILE
 */
#include <sodium.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "p2p_batch.h"
#include "p2p_logrec.h"

#include "tool.h"

/* Return the offset of the record whose batch holds seq. */
static size_t
find_record(const uint8_t *bytes, size_t length, uint64_t seq)
{
	size_t at = 0;

	while (length - at >= P2P_LOGREC_HEADER_SIZE)
	{
		P2pLogType type;
		uint32_t size;
		P2pBatch batch;

		if (p2p_logrec_peek(bytes + at, length - at, &type, &size) != P2P_OK ||
			length - at - P2P_LOGREC_HEADER_SIZE < size)
			break;
		if (type == P2P_LOG_BATCH &&
			p2p_batch_parse(bytes + at + P2P_LOGREC_HEADER_SIZE, size, &batch) == P2P_OK &&
			batch.span.first_seq <= seq && seq <= batch.span.last_seq)
			return at;
		at += P2P_LOGREC_HEADER_SIZE + size;
	}
	give_up("no batch holds that transaction");
}

/* Sign a batch in place with the key of a file. Its size does not change. */
static void
sign(uint8_t *bytes, P2pBatch *batch, const char *key_file)
{
	static uint8_t header[P2P_BATCH_MAX_HEADER];
	size_t header_length = batch->header_length;
	size_t key_length;
	uint8_t *key = read_file(key_file, &key_length);

	if (key_length < KEY_FILE_SECRET + P2P_SECRET_KEY_SIZE ||
		p2p_batch_seal(batch, batch->body, batch->body_length, key + KEY_FILE_SECRET, header,
					   sizeof(header)) != P2P_OK ||
		batch->header_length != header_length)
		give_up("cannot sign");
	memcpy(bytes, header, header_length);
	free(key);
}

/* Change a batch as HOW says. */
static void
falsify(uint8_t *bytes, P2pBatch *batch, const char *how, const char *key_file)
{
	if (strcmp(how, "body") == 0)
		bytes[batch->header_length + batch->body_length - 1] ^= 1;
	if (strcmp(how, "front") == 0)
		bytes[batch->header_length] ^= 1;
	if (strcmp(how, "previous") == 0)
		batch->previous_hash[0] ^= 1;
	if (strcmp(how, "group") == 0)
		batch->group.bytes[0] ^= 1;
	if (key_file != NULL)
		sign(bytes, batch, key_file);
}

/* Write bytes at an offset of a file that the server has open. */
static void
write_at(const char *path, size_t offset, const uint8_t *bytes, size_t length)
{
	FILE *file = fopen(path, "rb+");

	if (file == NULL || fseek(file, (long) offset, SEEK_SET) != 0 ||
		fwrite(bytes, 1, length, file) != length || fclose(file) != 0)
		give_up("cannot write the segment");
}

int
main(int argc, char **argv)
{
	P2pBatch batch;
	P2pLogType type;
	uint32_t size;
	size_t length;
	size_t at;
	uint8_t *bytes;
	uint8_t *payload;

	if (argc != 4 && argc != 5)
		give_up("usage: tamper SEGMENT SEQ HOW [KEYFILE]");
	if (!p2p_crypto_init())
		give_up("libsodium does not work");
	bytes = read_file(argv[1], &length);
	at = find_record(bytes, length, strtoull(argv[2], NULL, 10));
	(void) p2p_logrec_peek(bytes + at, length - at, &type, &size);
	payload = bytes + at + P2P_LOGREC_HEADER_SIZE;
	(void) p2p_batch_parse(payload, size, &batch);

	falsify(payload, &batch, argv[3], argc == 5 ? argv[4] : NULL);
	p2p_logrec_header(type, payload, size, NULL, 0, bytes + at);
	write_at(argv[1], at, bytes + at, P2P_LOGREC_HEADER_SIZE + size);
	free(bytes);
	return 0;
}
