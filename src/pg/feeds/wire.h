/*
 * wire.h
 *	  Builds the messages of core/p2p_feed.h in a StringInfo, and converts their texts.
 */
#ifndef RP_FEEDS_WIRE_H
#define RP_FEEDS_WIRE_H

#include "postgres.h"

#include "lib/stringinfo.h"

#include "p2p_feed.h"

#include "server/compat_version.h"

/* An ERROR with this code becomes the refusal ELSEWHERE. */
#define RP_FEED_ELSEWHERE ERRCODE_CANNOT_CONNECT_NOW

/*
 * In a deadlock with a client, the round must be the one that fails. A client looks for a deadlock
 * after a second. A round that waits later looks sooner, and one that has waited first gives up.
 */
#define RP_FEED_DEADLOCK_TIMEOUT "50ms"
#define RP_FEED_LOCK_TIMEOUT "400ms"

#define RP_FEED_TOO_LARGE \
	"a message of a feed cannot have more than " CppAsString2(P2P_FEED_MAX_MESSAGE_MB) " MB"

/* Append `value` to a StringInfo, with one of the functions p2p_put_*(). */
#define RP_WIRE_PUT(out, put, value) \
	do \
	{ \
		P2pWriter writer_; \
		p2p_writer_init(&writer_, NULL, 0); \
		put(&writer_, value); \
		rp_wire_reserve(out, &writer_); \
		put(&writer_, value); \
	} while (0)

/* Append room for the bytes that *w has counted, and let *w write there. */
void rp_wire_reserve(StringInfo out, P2pWriter *w);

static inline P2pBlock
rp_block_of(const StringInfoData *bytes)
{
	return (P2pBlock) {(const uint8 *) bytes->data, (size_t) bytes->len};
}

static inline P2pReader
rp_block_reader(P2pBlock block)
{
	P2pReader r;

	p2p_reader_init(&r, block.bytes, block.length);
	return r;
}

/* Return a number below, at or above 0. Shorter blocks come first. */
int rp_blocks_compare(P2pBlock a, P2pBlock b);
bool rp_blocks_are_equal(P2pBlock a, P2pBlock b);
/* Return a copy of a block in CurrentMemoryContext. */
P2pBlock rp_block_copy(P2pBlock block);
/* Hash some bytes into a digest, which may have others already. */
void rp_digest_add(uint8 digest[P2P_FEED_DIGEST_SIZE], const void *bytes, size_t length);

/* Return a text of this database in UTF-8. The result may point into `text`. */
P2pBlock rp_wire_text(const char *text);
/* The reverse, palloc'd. ERROR if the bytes are invalid, or have no equivalent here. */
char *rp_wire_string(P2pBlock text);

/* Return whether a list has more elements. ERROR if the last one was malformed. */
bool rp_wire_continues(const P2pReader *r);
/* ERROR if a reader has met malformed bytes. */
void rp_wire_check(const P2pReader *r);
pg_noreturn void rp_wire_refuse(void);

/* ERROR if a message of this length is too large. */
void rp_wire_length_check(size_t length);
/* Decode a message of a partner. ERROR if it is malformed. */
P2pFeedMessage rp_wire_message_read(P2pBlock bytes);
/* Encode a message, in CurrentMemoryContext. ERROR if it is too large. */
P2pBlock rp_wire_message(const P2pFeedMessage *message);
P2pFeedMessage rp_wire_refusal(P2pFeedReason reason, const char *text);
/* Return the refusal for an ERROR. Its text quotes no row, because a partner reads it. */
P2pFeedMessage rp_wire_refusal_for(const ErrorData *error);

#endif /* RP_FEEDS_WIRE_H */
