/*
 * versioned_file.c
 *	  Small files that end with a format version and a hash, such as "terms" and "votes".
 *
 *	  size
 *		    the content
 *		 4  format version, little-endian
 *		 8  magic "P2PVOTES"
 *		32  BLAKE2b-256 hash of everything before it
 *
 * ONLY APPEND to the format versions. Each later format keeps these last 44 bytes, and stays within
 * FILE_MAX_SIZE. So this release can tell a file of a later one from a damaged file.
 *
 * Release 0.1.0 wrote only the content and the hash. Such a file has format 1. It cannot be taken
 * for one with a version: its content ends with a byte 0 or 1, or is shorter than 12 bytes.
 *
 * A file of entries has format 1, and its content is an array of structs in the machine's byte
 * order. Up to 0.2.0, such a file had nothing else. The length tells the two apart, because the
 * size of an entry does not divide 44.
 *
 * Our other files begin with their magic and version. These end with them, because a node may
 * return to the release before (contrib/docs/upgrades.md), which then finds the content in its
 * place.
 */
#include "postgres.h"

#include "support/small_file.h"
#include "support/versioned_file.h"
#include "p2p_crypto.h"

#define MAGIC "P2PVOTES"
#define MAGIC_SIZE 8
#define TRAILER_SIZE (4 + MAGIC_SIZE)
#define FILE_MAX_SIZE (256 * 1024)
#define FORMAT_WITHOUT_TRAILER 1
#define ENTRIES_FORMAT 1

static bool hash_matches(const uint8 *bytes, size_t length);
static uint32 trailer_remove(const uint8 *bytes, size_t *length);

void
rp_versioned_file_write(Oid dboid, const char *name, uint32 format, const P2pWriter *content)
{
	size_t length = content->length + TRAILER_SIZE;
	uint8 *bytes = palloc(length + P2P_HASH_SIZE);
	P2pWriter w;

	Assert(!content->overflow && length + P2P_HASH_SIZE <= FILE_MAX_SIZE);
	p2p_writer_init(&w, bytes, length);
	p2p_put_bytes(&w, content->data, content->length);
	p2p_put_u32(&w, format);
	p2p_put_bytes(&w, MAGIC, MAGIC_SIZE);
	p2p_hash(bytes, length, NULL, 0, bytes + length);
	rp_file_write(dboid, name, bytes, length + P2P_HASH_SIZE);
	pfree(bytes);
}

RpFileState
rp_versioned_file_read(Oid dboid, const char *name, uint32 newest_format, P2pReader *content)
{
	uint8 *bytes = palloc(FILE_MAX_SIZE);
	int file_length = rp_file_read(dboid, name, bytes, FILE_MAX_SIZE);
	size_t length;
	uint32 format;

	if (file_length < P2P_HASH_SIZE || file_length > FILE_MAX_SIZE ||
		!hash_matches(bytes, file_length - P2P_HASH_SIZE))
	{
		pfree(bytes);
		return file_length < 0 ? RP_FILE_MISSING : RP_FILE_DAMAGED;
	}
	length = file_length - P2P_HASH_SIZE;
	format = trailer_remove(bytes, &length);
	if (format > newest_format)
		ereport(ERROR, errcode(ERRCODE_FEATURE_NOT_SUPPORTED),
				errmsg("file \"%s\" was written by a newer release of replp2p",
					   rp_file_path(dboid, name)),
				errdetail("The file has format %u, and this release reads formats up to %u.",
						  format, newest_format),
				errhint("Install the newer release again. The file has not been modified."));
	p2p_reader_init(content, repalloc(bytes, file_length), length);
	return RP_FILE_INTACT;
}

void
rp_entries_write(Oid dboid, const char *name, const void *entries, size_t length)
{
	P2pWriter content;

	p2p_writer_init(&content, palloc(length + 1), length);
	p2p_put_bytes(&content, entries, length);
	rp_versioned_file_write(dboid, name, ENTRIES_FORMAT, &content);
	pfree(content.data);
}

int
rp_entries_read(Oid dboid, const char *name, void *entries, size_t entry_size, int max_entries)
{
	size_t capacity = entry_size * max_entries;
	P2pReader content;
	size_t length = 0;

	Assert((TRAILER_SIZE + P2P_HASH_SIZE) % entry_size != 0);
	switch (rp_versioned_file_read(dboid, name, ENTRIES_FORMAT, &content))
	{
		case RP_FILE_MISSING:
			return RP_ENTRIES_MISSING;
		case RP_FILE_INTACT:
			length = p2p_reader_left(&content);
			memcpy(entries, content.data, Min(length, capacity));
			pfree(unconstify(uint8 *, content.data));
			break;
		case RP_FILE_DAMAGED:
			length = (size_t) rp_file_read(dboid, name, entries, capacity);
			break;
	}
	return length <= capacity && length % entry_size == 0 ? (int) (length / entry_size)
														  : RP_ENTRIES_DAMAGED;
}

/* Check the hash that follows `length` bytes. */
static bool
hash_matches(const uint8 *bytes, size_t length)
{
	uint8 hash[P2P_HASH_SIZE];

	p2p_hash(bytes, length, NULL, 0, hash);
	return memcmp(hash, bytes + length, sizeof(hash)) == 0;
}

/* Return the format version, and reduce *length to that of the content. */
static uint32
trailer_remove(const uint8 *bytes, size_t *length)
{
	P2pReader r;

	if (*length < TRAILER_SIZE || memcmp(bytes + *length - MAGIC_SIZE, MAGIC, MAGIC_SIZE) != 0)
		return FORMAT_WITHOUT_TRAILER;
	*length -= TRAILER_SIZE;
	p2p_reader_init(&r, bytes + *length, TRAILER_SIZE);
	return p2p_get_u32(&r);
}
