/*
 * decode_feed.c
 *	  The messages of a feed, with all their lists, and the position in them.
 *
 * Each element that is accepted is written again, and that must give the same bytes.
 */
#include <string.h>

#include "p2p_feed.h"

#include "decoders.h"

/* Reads one element of a list. Writes it again, after it has tried the lists within it. */
typedef void (*ElementCopy)(P2pReader *r, P2pWriter *w);

static void
same_require(const P2pWriter *w, const uint8_t *bytes, size_t length)
{
	FUZZ_REQUIRE(!w->overflow && w->length == length && memcmp(w->data, bytes, length) == 0);
}

static void
list_try(P2pBlock list, ElementCopy copy)
{
	P2pReader r = fuzz_reader(list.bytes, list.length);

	while (!r.bad && p2p_reader_left(&r) > 0)
	{
		P2pWriter w = fuzz_writer();
		size_t from = r.pos;

		copy(&r, &w);
		if (r.bad)
			return;
		/* otherwise the server's loop over a list would not end */
		FUZZ_REQUIRE(r.pos > from);
		same_require(&w, list.bytes + from, r.pos - from);
	}
}

static void
value_copy(P2pReader *r, P2pWriter *w)
{
	P2pBlock value;

	p2p_get_feed_value(r, &value);
	FUZZ_REQUIRE(value.bytes != NULL || value.length == 0);
	p2p_put_feed_value(w, &value);
}

static void
key_copy(P2pReader *r, P2pWriter *w)
{
	P2pBlock key;

	p2p_get_feed_key(r, &key);
	list_try(key, value_copy);
	p2p_put_feed_key(w, &key);
}

static void
hashed_key_copy(P2pReader *r, P2pWriter *w)
{
	key_copy(r, w);
	p2p_put_u64(w, p2p_get_u64(r));
}

static void
entry_copy(P2pReader *r, P2pWriter *w)
{
	P2pFeedEntry entry;

	p2p_get_feed_entry(r, &entry);
	FUZZ_REQUIRE(entry.has_row || entry.row.length == 0);
	list_try(entry.key, value_copy);
	list_try(entry.row, value_copy);
	p2p_put_feed_entry(w, &entry);
}

static void
column_copy(P2pReader *r, P2pWriter *w)
{
	P2pFeedColumn column;

	p2p_get_feed_column(r, &column);
	FUZZ_REQUIRE(column.name.length <= P2P_FEED_MAX_NAME);
	p2p_put_feed_column(w, &column);
}

static void
ask_copy(P2pReader *r, P2pWriter *w)
{
	P2pFeedAsk ask;
	P2pFeedSumAsk sum;

	p2p_get_feed_ask(r, &ask);
	FUZZ_REQUIRE(ask.step < P2P_STEPS && ask.schema.length <= P2P_FEED_MAX_NAME &&
				 ask.table.length <= P2P_FEED_MAX_NAME);
	list_try(ask.waiting, key_copy);
	list_try(ask.piece, hashed_key_copy);
	if (p2p_feed_sum_ask_read(ask.piece, &sum))
		FUZZ_REQUIRE(sum.rows > 0 && sum.cursor.length < ask.piece.length);
	p2p_put_feed_ask(w, &ask);
}

static void
part_copy(P2pReader *r, P2pWriter *w)
{
	P2pFeedPart part;

	p2p_get_feed_part(r, &part);
	FUZZ_REQUIRE(part.outcome < P2P_PART_OUTCOMES && part.step < P2P_STEPS &&
				 part.schema.length <= P2P_FEED_MAX_NAME && part.table.length <= P2P_FEED_MAX_NAME);
	list_try(part.columns, column_copy);
	list_try(part.entries, entry_copy);
	list_try(part.listed, key_copy);
	p2p_put_feed_part(w, &part);
}

/* Whatever a partner claims, a member reads no log from beyond its own snapshot. */
static void
origin_try(const P2pFeedOrigin *entry)
{
	const uint64_t seen[] = {0, entry->needed.seq, entry->read.seq, UINT64_MAX};

	for (int i = 0; i < 16; i++)
	{
		P2pFeedFacts facts = {seen[i % 4], (i & 4) != 0, (i & 8) != 0, entry->needed.stamp};
		uint64_t after_seq;

		if (p2p_feed_judge(entry, &facts, &after_seq) == P2P_FEED_FINE)
			FUZZ_REQUIRE(after_seq <= facts.seen);
	}
}

static void
position_try(P2pBlock bytes)
{
	static P2pFeedPosition position;
	P2pWriter w = fuzz_writer();

	if (p2p_feed_position_read(bytes, &position) != P2P_OK)
		return;
	p2p_put_feed_position(&w, &position);
	same_require(&w, bytes.bytes, bytes.length);
	for (uint32_t i = 0; i < position.count; i++)
	{
		const P2pFeedOrigin *entry = &position.origins[i];

		FUZZ_REQUIRE(p2p_feed_position_find(&position, &entry->origin) == entry);
		origin_try(entry);
	}
}

void
fuzz_feed(const uint8_t *bytes, size_t length)
{
	P2pWriter w = fuzz_writer();
	P2pFeedMessage message;

	/* as a whole input, a position need not fit a length before it */
	position_try((P2pBlock) {bytes, length});
	if (p2p_feed_message_read((P2pBlock) {bytes, length}, &message) != P2P_OK)
		return;
	p2p_put_feed_message(&w, &message);
	same_require(&w, bytes, length);
	if (message.kind != P2P_FEED_REQUEST && message.kind != P2P_FEED_ANSWER)
		return;
	FUZZ_REQUIRE(message.budget >= P2P_FEED_MIN_BUDGET && message.budget <= P2P_FEED_MAX_BUDGET);
	position_try(message.position);
	list_try(message.tables, message.kind == P2P_FEED_REQUEST ? ask_copy : part_copy);
}
