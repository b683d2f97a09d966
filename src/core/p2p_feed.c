/*
 * p2p_feed.c
 *	  The messages of a feed, and the rule for continuing from a position. p2p_feed.h has the
 *	  formats. Each byte here can come from a partner, which is not trusted.
 */
#include "p2p_feed.h"

#include <string.h>

/* No table has so many partitions. */
#define SUM_ASK_MARK (UINT64_C(1) << 32)

static const uint8_t no_order[P2P_FEED_DIGEST_SIZE];

static void
block_put(P2pWriter *w, P2pBlock block)
{
	p2p_put_block(w, block.bytes, block.length);
}

static P2pBlock
block_get(P2pReader *r, size_t max)
{
	P2pBlock block = {NULL, 0};

	block.bytes = p2p_get_block(r, max, &block.length);
	return r->bad ? (P2pBlock) {NULL, 0} : block;
}

/* Read a byte that must be less than `limit`. */
static uint8_t
choice_get(P2pReader *r, int limit)
{
	uint8_t choice = p2p_get_u8(r);

	if (choice >= limit)
		p2p_reader_fail(r);
	return r->bad ? 0 : choice;
}

static void
round_put(P2pWriter *w, const P2pFeedMessage *message)
{
	p2p_put_u32(w, message->budget);
	block_put(w, message->position);
	block_put(w, message->tables);
}

static void
round_get(P2pReader *r, P2pFeedMessage *message)
{
	message->budget = p2p_get_u32(r);
	if (message->budget < P2P_FEED_MIN_BUDGET || message->budget > P2P_FEED_MAX_BUDGET)
		p2p_reader_fail(r);
	message->position = block_get(r, P2P_FEED_MAX_POSITION);
	message->tables = block_get(r, SIZE_MAX);
}

void
p2p_put_feed_message(P2pWriter *w, const P2pFeedMessage *message)
{
	p2p_put_u8(w, P2P_FEED_VERSION);
	p2p_put_u8(w, (uint8_t) message->kind);
	switch (message->kind)
	{
		case P2P_FEED_REQUEST:
			p2p_put_u8(w, message->is_urgent);
			round_put(w, message);
			break;
		case P2P_FEED_ANSWER:
			p2p_put_u8(w, message->has_changes);
			p2p_put_u8(w, message->is_empty);
			p2p_put_u8(w, message->is_isolated);
			round_put(w, message);
			break;
		case P2P_FEED_OFFER:
			break;
		case P2P_FEED_REFUSAL:
			p2p_put_u8(w, (uint8_t) message->reason);
			block_put(w, message->text);
			break;
	}
}

P2pStatus
p2p_feed_message_read(P2pBlock bytes, P2pFeedMessage *message)
{
	P2pReader r;
	uint8_t version;

	memset(message, 0, sizeof(*message));
	p2p_reader_init(&r, bytes.bytes, bytes.length);
	version = p2p_get_u8(&r);
	if (!r.bad && version != P2P_FEED_VERSION)
		return P2P_BAD_VERSION;
	message->kind = (P2pFeedKind) choice_get(&r, P2P_FEED_REFUSAL + 1);
	if (message->kind == P2P_FEED_REQUEST)
	{
		message->is_urgent = p2p_get_bool(&r);
		round_get(&r, message);
	}
	else if (message->kind == P2P_FEED_ANSWER)
	{
		message->has_changes = p2p_get_bool(&r);
		message->is_empty = p2p_get_bool(&r);
		message->is_isolated = p2p_get_bool(&r);
		round_get(&r, message);
	}
	else if (message->kind == P2P_FEED_REFUSAL)
	{
		message->reason = (P2pFeedReason) choice_get(&r, P2P_FEED_REASONS);
		message->text = block_get(&r, P2P_FEED_MAX_TEXT);
		if (message->reason == P2P_FEED_FINE)
			p2p_reader_fail(&r);
	}
	else if (message->kind != P2P_FEED_OFFER)
		p2p_reader_fail(&r);
	return r.bad || p2p_reader_left(&r) > 0 ? P2P_CORRUPT : P2P_OK;
}

void
p2p_put_feed_ask(P2pWriter *w, const P2pFeedAsk *ask)
{
	block_put(w, ask->schema);
	block_put(w, ask->table);
	p2p_put_bytes(w, ask->digest, sizeof(ask->digest));
	block_put(w, ask->ignored);
	block_put(w, ask->waiting);
	p2p_put_u8(w, (uint8_t) ask->step);
	block_put(w, ask->piece);
}

void
p2p_get_feed_ask(P2pReader *r, P2pFeedAsk *ask)
{
	ask->schema = block_get(r, P2P_FEED_MAX_NAME);
	ask->table = block_get(r, P2P_FEED_MAX_NAME);
	p2p_get_raw(r, ask->digest, sizeof(ask->digest));
	ask->ignored = block_get(r, SIZE_MAX);
	ask->waiting = block_get(r, SIZE_MAX);
	ask->step = (P2pFeedStep) choice_get(r, P2P_STEPS);
	ask->piece = block_get(r, SIZE_MAX);
}

void
p2p_put_feed_sum_ask(P2pWriter *w, const P2pFeedSumAsk *ask)
{
	p2p_put_varint(w, SUM_ASK_MARK);
	p2p_put_bytes(w, no_order, sizeof(no_order));
	p2p_put_varint(w, ask->rows);
	block_put(w, ask->cursor);
}

bool
p2p_feed_sum_ask_read(P2pBlock piece, P2pFeedSumAsk *ask)
{
	uint8_t order[P2P_FEED_DIGEST_SIZE];
	P2pReader r;

	p2p_reader_init(&r, piece.bytes, piece.length);
	if (p2p_get_varint(&r) != SUM_ASK_MARK)
		return false;
	p2p_get_raw(&r, order, sizeof(order));
	ask->rows = p2p_get_varint(&r);
	ask->cursor = block_get(&r, SIZE_MAX);
	return !r.bad && p2p_reader_left(&r) == 0 && ask->rows > 0 &&
		   memcmp(order, no_order, sizeof(order)) == 0;
}

void
p2p_put_feed_part(P2pWriter *w, const P2pFeedPart *part)
{
	block_put(w, part->schema);
	block_put(w, part->table);
	p2p_put_u8(w, (uint8_t) part->outcome);
	p2p_put_bytes(w, part->digest, sizeof(part->digest));
	block_put(w, part->columns);
	p2p_put_u8(w, part->compares);
	block_put(w, part->entries);
	p2p_put_u8(w, (uint8_t) part->step);
	p2p_put_varint(w, part->checked);
	block_put(w, part->listed);
	block_put(w, part->cursor);
	p2p_put_u8(w, part->is_last);
}

void
p2p_get_feed_part(P2pReader *r, P2pFeedPart *part)
{
	part->schema = block_get(r, P2P_FEED_MAX_NAME);
	part->table = block_get(r, P2P_FEED_MAX_NAME);
	part->outcome = (P2pFeedOutcome) choice_get(r, P2P_PART_OUTCOMES);
	p2p_get_raw(r, part->digest, sizeof(part->digest));
	part->columns = block_get(r, SIZE_MAX);
	part->compares = p2p_get_bool(r);
	part->entries = block_get(r, SIZE_MAX);
	part->step = (P2pFeedStep) choice_get(r, P2P_STEPS);
	part->checked = p2p_get_varint(r);
	part->listed = block_get(r, P2P_FEED_MAX_BUDGET);
	part->cursor = block_get(r, 2 * P2P_FEED_MAX_KEY);
	part->is_last = p2p_get_bool(r);
}

void
p2p_put_feed_column(P2pWriter *w, const P2pFeedColumn *column)
{
	block_put(w, column->name);
	p2p_put_u8(w, column->is_key);
	p2p_put_u8(w, column->is_key ? column->is_fixed : column->is_withdrawn);
}

void
p2p_get_feed_column(P2pReader *r, P2pFeedColumn *column)
{
	bool flag;

	column->name = block_get(r, P2P_FEED_MAX_NAME);
	column->is_key = p2p_get_bool(r);
	flag = p2p_get_bool(r);
	column->is_fixed = column->is_key && flag;
	column->is_withdrawn = !column->is_key && flag;
}

void
p2p_put_feed_entry(P2pWriter *w, const P2pFeedEntry *entry)
{
	p2p_put_u8(w, entry->has_row);
	p2p_put_u8(w, entry->is_unsettled);
	block_put(w, entry->key);
	block_put(w, entry->row);
}

void
p2p_get_feed_entry(P2pReader *r, P2pFeedEntry *entry)
{
	entry->has_row = p2p_get_bool(r);
	entry->is_unsettled = p2p_get_bool(r);
	p2p_get_feed_key(r, &entry->key);
	entry->row = block_get(r, entry->has_row ? SIZE_MAX : 0);
}

void
p2p_put_feed_key(P2pWriter *w, const P2pBlock *key)
{
	block_put(w, *key);
}

void
p2p_get_feed_key(P2pReader *r, P2pBlock *key)
{
	*key = block_get(r, P2P_FEED_MAX_KEY);
}

void
p2p_put_feed_value(P2pWriter *w, const P2pBlock *value)
{
	p2p_put_varint(w, value->bytes != NULL ? value->length + 1 : 0);
	if (value->bytes != NULL)
		p2p_put_bytes(w, value->bytes, value->length);
}

void
p2p_get_feed_value(P2pReader *r, P2pBlock *value)
{
	uint64_t size = p2p_get_varint(r);

	*value = (P2pBlock) {NULL, 0};
	if (size > 0 && size - 1 > p2p_reader_left(r))
		p2p_reader_fail(r);
	else if (size > 0)
		*value = (P2pBlock) {p2p_get_bytes(r, (size_t) size - 1), (size_t) size - 1};
}

static void
point_put(P2pWriter *w, P2pFeedPoint point)
{
	p2p_put_varint(w, point.seq);
	p2p_put_i64(w, point.stamp);
}

static void
point_get(P2pReader *r, P2pFeedPoint *point)
{
	point->seq = p2p_get_varint(r);
	point->stamp = p2p_get_i64(r);
}

void
p2p_put_feed_position(P2pWriter *w, const P2pFeedPosition *position)
{
	p2p_put_id(w, &position->lineage);
	p2p_put_u32(w, position->released);
	p2p_put_varint(w, position->count);
	for (uint32_t i = 0; i < position->count; i++)
	{
		p2p_put_origin(w, &position->origins[i].origin);
		point_put(w, position->origins[i].read);
		point_put(w, position->origins[i].needed);
	}
}

P2pStatus
p2p_feed_position_read(P2pBlock bytes, P2pFeedPosition *position)
{
	P2pReader r;
	uint64_t count;

	p2p_reader_init(&r, bytes.bytes, bytes.length);
	p2p_get_id(&r, &position->lineage);
	position->released = p2p_get_u32(&r);
	count = p2p_get_varint(&r);
	position->count = 0;
	if (count > P2P_MAX_MEMBERS)
		return P2P_TOO_LARGE;
	for (; position->count < count && !r.bad; position->count++)
	{
		P2pFeedOrigin *entry = &position->origins[position->count];

		p2p_get_origin(&r, &entry->origin);
		point_get(&r, &entry->read);
		point_get(&r, &entry->needed);
		if (entry->needed.seq > entry->read.seq ||
			(position->count > 0 && p2p_origin_compare(&entry[-1].origin, &entry->origin) >= 0))
			p2p_reader_fail(&r);
	}
	return r.bad || p2p_reader_left(&r) > 0 ? P2P_CORRUPT : P2P_OK;
}

const P2pFeedOrigin *
p2p_feed_position_find(const P2pFeedPosition *position, const P2pOrigin *origin)
{
	for (uint32_t i = 0; i < position->count; i++)
	{
		if (p2p_origin_equal(&position->origins[i].origin, origin))
			return &position->origins[i];
	}
	return NULL;
}

static bool
stamps_differ(P2pStamp a, P2pStamp b)
{
	return a != 0 && b != 0 && a != b;
}

/*
 * An origin also has transactions that concern no partner, such as the marks of its sequences. If
 * the leader dies before another member has the last of these, no member can ever cover `read`. So
 * only `needed` must survive. The log is then read again from there, because a restored origin uses
 * the seqs after it for other transactions.
 */
P2pFeedReason
p2p_feed_judge(const P2pFeedOrigin *entry, const P2pFeedFacts *facts, uint64_t *after_seq)
{
	bool has_read = facts->seen >= entry->read.seq;
	bool has_lost = has_read ? stamps_differ(entry->read.stamp, facts->read) : facts->is_final;

	*after_seq = has_read && !has_lost ? entry->read.seq : entry->needed.seq;
	if (facts->seen < entry->needed.seq)
		return facts->is_final ? P2P_FEED_LOST : P2P_FEED_ELSEWHERE;
	/* also if `read` seems to fit: a member that has just joined gives it no stamp */
	if (stamps_differ(entry->needed.stamp, facts->needed))
		return P2P_FEED_LOST;
	if (*after_seq == 0)
		return P2P_FEED_FINE;
	/* something is lost, and the log no longer tells how much */
	return has_lost && (entry->needed.stamp == 0 || facts->needed == 0) ? P2P_FEED_LOST
																		: P2P_FEED_FINE;
}
