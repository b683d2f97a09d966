/*
 * wire.c
 *	  Builds the messages of core/p2p_feed.h in a StringInfo, and converts their texts.
 *
 * Texts travel in UTF-8, because the databases of two groups can have different encodings.
 */
#include "postgres.h"

#include "mb/pg_wchar.h"
#include "utils/memutils.h"

#include "p2p_crypto.h"

#include "feeds/wire.h"
#include "support/error_text.h"

StaticAssertDecl(P2P_FEED_DIGEST_SIZE == P2P_SHORT_HASH_SIZE, "a digest is a short hash");

void
rp_wire_reserve(StringInfo out, P2pWriter *w)
{
	int length = (int) Min(w->length, MaxAllocSize);

	enlargeStringInfo(out, length);
	p2p_writer_init(w, out->data + out->len, (size_t) length);
	out->len += length;
}

bool
rp_blocks_are_equal(P2pBlock a, P2pBlock b)
{
	return rp_blocks_compare(a, b) == 0;
}

int
rp_blocks_compare(P2pBlock a, P2pBlock b)
{
	if (a.length != b.length)
		return a.length < b.length ? -1 : 1;
	return a.length == 0 ? 0 : memcmp(a.bytes, b.bytes, a.length);
}

P2pBlock
rp_block_copy(P2pBlock block)
{
	uint8 *bytes = palloc(block.length + 1);

	if (block.length > 0)
		memcpy(bytes, block.bytes, block.length);
	return (P2pBlock) {bytes, block.length};
}

void
rp_digest_add(uint8 digest[P2P_FEED_DIGEST_SIZE], const void *bytes, size_t length)
{
	uint8 before[P2P_FEED_DIGEST_SIZE];

	memcpy(before, digest, sizeof(before));
	p2p_short_hash(before, length > 0 ? bytes : "", length, digest);
}

P2pBlock
rp_wire_text(const char *text)
{
	const char *converted = pg_server_to_any(text, (int) strlen(text), PG_UTF8);

	return (P2pBlock) {(const uint8 *) converted, strlen(converted)};
}

char *
rp_wire_string(P2pBlock text)
{
	char *string = palloc(text.length + 1);

	if (text.length > 0)
		memcpy(string, text.bytes, text.length);
	string[text.length] = '\0';
	return pg_any_to_server(string, (int) text.length, PG_UTF8);
}

void
rp_wire_refuse(void)
{
	ereport(ERROR, errcode(ERRCODE_PROTOCOL_VIOLATION), errmsg("malformed message of a feed"),
			errhint("No node sends such a message. The partner may be hostile."));
}

void
rp_wire_check(const P2pReader *r)
{
	if (r->bad)
		rp_wire_refuse();
}

bool
rp_wire_continues(const P2pReader *r)
{
	rp_wire_check(r);
	return p2p_reader_left(r) > 0;
}

void
rp_wire_length_check(size_t length)
{
	if (length > P2P_FEED_MAX_MESSAGE)
		ereport(ERROR, errcode(ERRCODE_PROTOCOL_VIOLATION), errmsg(RP_FEED_TOO_LARGE),
				errhint("If the partner has release 0.2.0, update it."));
}

P2pFeedMessage
rp_wire_message_read(P2pBlock bytes)
{
	P2pFeedMessage message;
	P2pStatus status = p2p_feed_message_read(bytes, &message);

	if (status == P2P_BAD_VERSION)
		ereport(ERROR, errcode(ERRCODE_PROTOCOL_VIOLATION),
				errmsg("the two groups have no common version of the messages of a feed"),
				errhint("Update replp2p in the group that has the older release."));
	if (status != P2P_OK)
		rp_wire_refuse();
	return message;
}

P2pBlock
rp_wire_message(const P2pFeedMessage *message)
{
	StringInfoData bytes;

	initStringInfo(&bytes);
	RP_WIRE_PUT(&bytes, p2p_put_feed_message, message);
	rp_wire_length_check((size_t) bytes.len);
	return rp_block_of(&bytes);
}

/* The text has only printable ASCII, so that it is valid in each encoding. */
P2pFeedMessage
rp_wire_refusal(P2pFeedReason reason, const char *text)
{
	char *plain = pnstrdup(text, P2P_FEED_MAX_TEXT);

	for (char *c = plain; *c != '\0'; c++)
		*c = *c >= ' ' && *c <= '~' ? *c : '?';
	return (P2pFeedMessage) {P2P_FEED_REFUSAL, .reason = reason,
							 .text = {(const uint8 *) plain, strlen(plain)}};
}

P2pFeedMessage
rp_wire_refusal_for(const ErrorData *error)
{
	/* a function of a user can raise any code, but only from the handler of its language */
	bool is_private = rp_error_quotes_rows(error->sqlerrcode) ||
					  (error->domain != NULL && strncmp(error->domain, "postgres", 8) != 0);

	return rp_wire_refusal(error->sqlerrcode == RP_FEED_ELSEWHERE ? P2P_FEED_ELSEWHERE
																  : P2P_FEED_FAILED,
						   is_private
							   ? psprintf("error %s, which replp2p.feeds shows in that group",
										  unpack_sql_state(error->sqlerrcode))
							   : error->message);
}
