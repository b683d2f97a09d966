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

typedef struct P2pWriter
{
	uint8_t *data;
	size_t capacity;
	size_t length; /* bytes written, including those that did not fit */
	bool overflow;
} P2pWriter;

typedef struct P2pReader
{
	const uint8_t *data;
	size_t length;
	size_t pos;
	bool bad; /* stays set: read past the end, or invalid data */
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
/* Write a text from an array of size bytes; overflow if it has no zero byte there. */
void p2p_put_text_field(P2pWriter *w, const char *text, size_t size);
void p2p_put_id(P2pWriter *w, const P2pId *id);
void p2p_put_origin(P2pWriter *w, const P2pOrigin *origin);

void p2p_reader_init(P2pReader *r, const void *bytes, size_t length);
size_t p2p_reader_left(const P2pReader *r);
/* Mark the reader as bad, when a codec has read an invalid value. */
void p2p_reader_fail(P2pReader *r);
uint8_t p2p_get_u8(P2pReader *r);
bool p2p_get_bool(P2pReader *r);
uint16_t p2p_get_u16(P2pReader *r);
uint32_t p2p_get_u32(P2pReader *r);
uint64_t p2p_get_u64(P2pReader *r);
int64_t p2p_get_i64(P2pReader *r);
uint64_t p2p_get_varint(P2pReader *r);
/* Return a pointer to the next length bytes, or NULL (and bad) if there are fewer. */
const uint8_t *p2p_get_bytes(P2pReader *r, size_t length);
/* Copy the next length bytes to out, or zeros (and bad) if there are fewer. */
void p2p_get_raw(P2pReader *r, void *out, size_t length);
/* Return a pointer to the bytes of a block, and their length; bad if there are more than max. */
const uint8_t *p2p_get_block(P2pReader *r, size_t max, size_t *length);
/* Copy a text of at most size - 1 bytes into text; bad if it is longer or contains a zero byte. */
void p2p_get_text(P2pReader *r, char *text, size_t size);
void p2p_get_id(P2pReader *r, P2pId *id);
void p2p_get_origin(P2pReader *r, P2pOrigin *origin);

#endif /* P2P_BUF_H */
