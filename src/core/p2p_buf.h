/*
 * p2p_buf.h
 *	  Write and read bytes within bounds. The core encodes and decodes everything with these
 *	  functions.
 *
 * All integers are little-endian. A varint is LEB128 of at most 10 bytes.
 *
 * A writer or reader that reaches past the end of its buffer sets a flag, which stays set. Further
 * calls are harmless, and a reader then returns zeros. So a codec has to check the flag only once,
 * at its end. A writer that is initialized with (NULL, 0) only counts the bytes.
 *
 * A writer also sets overflow for a value that must never be written. Its length is then still at
 * most its capacity, which tells the caller that more memory would not help.
 */
#ifndef P2P_BUF_H
#define P2P_BUF_H

#include "p2p_types.h"

/*
 * Appends bytes to a buffer of fixed size. The caller checks `overflow` once, after the last write.
 */
typedef struct P2pWriter
{
	uint8_t *data;
	size_t capacity;
	size_t length; /* bytes written, including those that did not fit */
	bool overflow; /* some bytes did not fit, or a value was invalid; stays set */
} P2pWriter;

/*
 * Reads bytes from a buffer, never past its end. After a failure the reader is called bad, and all
 * reads return zeros. So the caller checks `bad` once, after the last read.
 */
typedef struct P2pReader
{
	const uint8_t *data;
	size_t length;
	size_t pos;
	bool bad; /* a read went past the end, or the data was invalid; stays set */
} P2pReader;

void p2p_writer_init(P2pWriter *w, void *memory, size_t capacity);
void p2p_put_u8(P2pWriter *w, uint8_t value);
void p2p_put_u16(P2pWriter *w, uint16_t value);
void p2p_put_u32(P2pWriter *w, uint32_t value);
void p2p_put_u64(P2pWriter *w, uint64_t value);
void p2p_put_i64(P2pWriter *w, int64_t value);
void p2p_put_varint(P2pWriter *w, uint64_t value);
void p2p_put_bytes(P2pWriter *w, const void *bytes, size_t length);
/* Write a block: a varint length, then the bytes. */
void p2p_put_block(P2pWriter *w, const void *bytes, size_t length);
void p2p_put_text(P2pWriter *w, const char *text);

/*
 * Write a zero-terminated text from an array of `size` bytes. Sets w->overflow if the array
 * contains no zero byte.
 */
void p2p_put_text_field(P2pWriter *w, const char *text, size_t size);

void p2p_put_id(P2pWriter *w, const P2pId *id);
void p2p_put_origin(P2pWriter *w, const P2pOrigin *origin);

void p2p_reader_init(P2pReader *r, const void *bytes, size_t length);
size_t p2p_reader_left(const P2pReader *r);

/*
 * Mark the reader as bad, so that all further reads fail. A decoder calls this when it has read an
 * invalid value.
 */
void p2p_reader_fail(P2pReader *r);

uint8_t p2p_get_u8(P2pReader *r);
bool p2p_get_bool(P2pReader *r);
uint16_t p2p_get_u16(P2pReader *r);
uint32_t p2p_get_u32(P2pReader *r);
uint64_t p2p_get_u64(P2pReader *r);
int64_t p2p_get_i64(P2pReader *r);
uint64_t p2p_get_varint(P2pReader *r);

/*
 * Consume the next `length` bytes, and return a pointer to them. If fewer bytes are left, set
 * r->bad and return NULL.
 */
const uint8_t *p2p_get_bytes(P2pReader *r, size_t length);

/*
 * Copy the next `length` bytes to out. If fewer bytes are left, set r->bad and fill out with zeros.
 */
void p2p_get_raw(P2pReader *r, void *out, size_t length);

/*
 * Read a block, that is, a varint length and that many bytes. Returns a pointer to the bytes, and
 * sets *length. Sets r->bad if the block has more than max bytes.
 */
const uint8_t *p2p_get_block(P2pReader *r, size_t max, size_t *length);

/*
 * Read a text into the array `text` of `size` bytes, and terminate it with a zero byte. Sets r->bad
 * if the text has more than size - 1 bytes, or contains a zero byte.
 */
void p2p_get_text(P2pReader *r, char *text, size_t size);

void p2p_get_id(P2pReader *r, P2pId *id);
void p2p_get_origin(P2pReader *r, P2pOrigin *origin);

#endif /* P2P_BUF_H */
