/*
 * answer.c
 *	  The sender's half of a round.
 *
 *	  1  Get the outlines of the tables that the request names, and that are sent to this partner.
 *		 One that cannot flow counts as not sent (outline.c).
 *	  2  Take a snapshot that covers the position (position.c).
 *	  3  Find the keys that have changed since the position (changes.c).
 *	  4  For these, and for the keys that the receiver asks for, send the row of the snapshot, or
 *		 that there is none. Add the pieces of comparisons (comparison.c), while they fit.
 *
 * Values never come from the logs, so conflicts are resolved already. Each row passes the filter
 * in read_rows.c. A key that the filter does not cover gets the same entry as a key without a row.
 *
 * The worker runs this for a partner to which it connects, and a backend for the other partners.
 */
#include "postgres.h"

#include "miscadmin.h"
#include "utils/memutils.h"
#include "utils/snapmgr.h"

#include "feeds/answer.h"
#include "feeds/changes.h"
#include "feeds/locks.h"
#include "feeds/read_rows.h"
#include "feeds/row_limit.h"
#include "feeds/row_sum.h"
#include "feeds/status.h"
#include "membership/majority.h"
#include "node/progress/progress.h"

#define MAX_ASKS 10000
/* The sums of a round read about so many bytes of rows. */
#define SUMMED_BYTES (64 * 1024 * 1024)

/* A table of the request. */
typedef struct Asked
{
	P2pFeedAsk ask;
	P2pFeedPart part;
	bool flows; /* it is sent, and the receiver takes it as it is */
	RpTableChanges changes;
	StringInfoData entries;
	StringInfoData listed;
} Asked;

/* The bytes that one kind of entries may still have. An entry is added while any are left. */
typedef struct Allowance
{
	int64 bytes;
	int keys;
} Allowance;

typedef struct Answering
{
	Asked *asked; /* the table whose entries are being written */
	Allowance changed;
	Allowance waiting;
	Allowance piece;
	Allowance summed;
	RpLockRoom room;
	Snapshot snapshot;
	MemoryContext row_memory;
} Answering;

static bool
allows(const Allowance *allowance)
{
	return allowance->bytes > 0 && allowance->keys > 0;
}

static void
spend(Allowance *allowance, size_t bytes)
{
	allowance->bytes -= (int64) bytes;
	allowance->keys--;
}

/* Return whether the receiver's hash is that of the row of a leaf. 0 and NULL stand for no row. */
static bool
row_is_known(const Asked *asked, const RpLeaf *leaf, uint64 known)
{
	if (leaf == NULL || known == 0)
		return leaf == NULL && known == 0;
	return known == rp_feed_row_hash(asked->part.digest,
									 rp_feed_row_encode(asked->changes.table, leaf, leaf->row));
}

/* Append the entry of a key, unless the receiver's row has the hash `known`, which may be NULL. */
static void
key_answer(Answering *answering, P2pFeedEntry entry, const uint64 *known, Allowance *allowance)
{
	MemoryContext old = MemoryContextSwitchTo(answering->row_memory);
	Asked *asked = answering->asked;
	RpFeedTable *table = asked->changes.table;
	RpLeaf *leaf = rp_feed_row_find(table, entry.key);

	if (known != NULL && row_is_known(asked, leaf, *known))
		spend(allowance, 0);
	else
	{
		spend(allowance, leaf != NULL ? rp_feed_entry_fill(table, leaf, &entry) : entry.key.length);
		RP_WIRE_PUT(&asked->entries, p2p_put_feed_entry, &entry);
	}
	MemoryContextSwitchTo(old);
	MemoryContextReset(answering->row_memory);
}

/* If the rows are too many, a comparison sends all of them, so none is sent now. */
static void
changed_answer(Answering *answering)
{
	Asked *asked = answering->asked;
	Allowance before = answering->changed;
	const ListCell *cell;

	foreach(cell, asked->changes.keys)
	{
		const RpChangedKey *changed = lfirst(cell);

		if (!allows(&answering->changed))
		{
			asked->changes.set = NULL;
			asked->changes.keys = NIL;
			asked->changes.compares = true;
			resetStringInfo(&asked->entries);
			answering->changed = before;
			return;
		}
		asked->changes.table->last_leaf = changed->leaf;
		key_answer(answering, (P2pFeedEntry) {false, changed->is_unsettled, changed->key}, NULL,
				   &answering->changed);
	}
}

static void
waiting_answer(Answering *answering)
{
	P2pReader r = rp_block_reader(answering->asked->ask.waiting);

	while (rp_wire_continues(&r) && allows(&answering->waiting))
	{
		P2pFeedEntry entry = {0};

		p2p_get_feed_key(&r, &entry.key);
		if (!rp_changes_have(&answering->asked->changes, entry.key))
			key_answer(answering, entry, NULL, &answering->waiting);
	}
}

static void
keys_check(Answering *answering)
{
	Asked *asked = answering->asked;
	P2pReader r = rp_block_reader(asked->ask.piece);

	for (; rp_wire_continues(&r) && allows(&answering->piece); asked->part.checked++)
	{
		P2pFeedEntry entry = {0};
		uint64 hash;

		p2p_get_feed_key(&r, &entry.key);
		hash = p2p_get_u64(&r);
		if (!rp_changes_have(&asked->changes, entry.key))
			key_answer(answering, entry, &hash, &answering->piece);
	}
}

/* An RpWalkVisit for the steps LIST and COPY. */
static bool
row_add(RpFeedTable *table, RpLeaf *leaf, void *arg)
{
	Answering *answering = arg;
	Asked *asked = answering->asked;
	P2pFeedEntry entry = {true, false, rp_feed_key_encode(table, leaf, leaf->row)};
	size_t bytes = entry.key.length;

	if (asked->ask.step == P2P_STEP_LIST)
		RP_WIRE_PUT(&asked->listed, p2p_put_feed_key, &entry.key);
	else if (!rp_changes_have(&asked->changes, entry.key))
	{
		bytes = rp_feed_entry_fill(table, leaf, &entry);
		RP_WIRE_PUT(&asked->entries, p2p_put_feed_entry, &entry);
	}
	spend(&answering->piece, bytes);
	return allows(&answering->piece);
}

static void
rows_sum(Answering *answering, const P2pFeedSumAsk *ask)
{
	Asked *asked = answering->asked;
	P2pFeedPart *part = &asked->part;
	Allowance *summed = &answering->summed;
	RpRowSum most = {(int64) Min(ask->rows, (uint64) summed->keys), summed->bytes};
	RpRowSum sum;

	part->cursor = ask->cursor;
	sum = rp_feed_rows_sum(asked->changes.table, part->digest, &part->cursor, most);
	part->checked = (uint64) sum.rows;
	part->is_last = sum.is_last;
	RP_WIRE_PUT(&asked->listed, p2p_put_u64, sum.sum);
	summed->bytes -= sum.bytes;
	summed->keys -= (int) sum.rows;
}

static bool
asked_open(Answering *answering)
{
	return rp_changes_open(&answering->asked->changes, answering->snapshot, &answering->room);
}

static void
piece_answer(Answering *answering)
{
	Asked *asked = answering->asked;
	P2pFeedPart *part = &asked->part;
	P2pFeedSumAsk sum;
	bool sums = asked->ask.step == P2P_STEP_LIST && p2p_feed_sum_ask_read(asked->ask.piece, &sum);

	if (!allows(sums ? &answering->summed : &answering->piece) || !asked_open(answering))
		return;
	part->step = sums ? P2P_STEP_SUM : asked->ask.step;
	if (sums)
		rows_sum(answering, &sum);
	else if (part->step == P2P_STEP_CHECK)
		keys_check(answering);
	else
	{
		part->cursor = asked->ask.piece;
		part->is_last = rp_feed_rows_walk(asked->changes.table, &part->cursor, row_add, answering);
	}
}

static void
table_answer(Answering *answering, Asked *asked)
{
	P2pFeedPart *part = &asked->part;

	answering->asked = asked;
	if (asked->changes.keys != NIL || asked->ask.waiting.length > 0 ||
		asked->ask.step != P2P_STEP_NONE)
	{
		initStringInfo(&asked->entries);
		initStringInfo(&asked->listed);
		changed_answer(answering);
		if (asked->ask.waiting.length > 0 && asked_open(answering))
			waiting_answer(answering);
		if (asked->ask.step != P2P_STEP_NONE)
			piece_answer(answering);
	}
	part->compares = asked->changes.compares;
	part->entries = rp_block_of(&asked->entries);
	part->listed = rp_block_of(&asked->listed);
}

/* Return whether the receiver cannot take a table. It only wants to learn of a new definition. */
static bool
is_declined(const P2pFeedAsk *ask)
{
	return ask->ignored.length > 0 && ask->ignored.bytes[0] == P2P_USE_DECLINED;
}

/* Decode the tables of a request, and hash what determines which changes concern them. */
static List *
asks_read(const P2pFeedMessage *request, uint8 *hash, bool *is_busy)
{
	List *asks = NIL;

	rp_digest_add(hash, request->position.bytes, request->position.length);
	for (P2pReader r = rp_block_reader(request->tables); rp_wire_continues(&r);)
	{
		Asked *asked = palloc0_object(Asked);

		p2p_get_feed_ask(&r, &asked->ask);
		if (list_length(asks) == MAX_ASKS || asked->ask.step == P2P_STEP_SUM)
			rp_wire_refuse();
		asked->part = (P2pFeedPart) {asked->ask.schema, asked->ask.table, P2P_PART_NOT_SENT};
		rp_digest_add(hash, asked->ask.schema.bytes, asked->ask.schema.length);
		rp_digest_add(hash, asked->ask.table.bytes, asked->ask.table.length);
		rp_digest_add(hash, asked->ask.digest, sizeof(asked->ask.digest));
		rp_digest_add(hash, &(bool) {is_declined(&asked->ask)}, sizeof(bool));
		*is_busy |= asked->ask.step != P2P_STEP_NONE || asked->ask.waiting.length > 0;
		asks = lappend(asks, asked);
	}
	return asks;
}

/* Return whether a request names the digest of a table. Zeros stand for none. */
static bool
has_digest(const P2pFeedAsk *ask)
{
	static const uint8 none[P2P_FEED_DIGEST_SIZE];

	return memcmp(ask->digest, none, sizeof(none)) != 0;
}

/* Choose the outcome of a table that has a feed. */
static void
outcome_choose(Asked *asked, const RpPartner *partner, const RpFeed *feed, bool is_held_up)
{
	RpOutline outline;

	if ((is_held_up || !has_digest(&asked->ask)) && rp_feed_table_is_locked(feed))
		return;
	outline = rp_outline(partner, feed, (P2pBlock) {NULL, 0});
	if (outline.fault != 0)
		return;
	memcpy(asked->part.digest, outline.hashes.digest, P2P_FEED_DIGEST_SIZE);
	if (memcmp(asked->part.digest, asked->ask.digest, P2P_FEED_DIGEST_SIZE) != 0)
	{
		asked->part.outcome = P2P_PART_DESCRIBED;
		asked->part.columns = outline.columns;
		return;
	}
	if (!is_declined(&asked->ask) && asked->ask.ignored.length != outline.ignored.length)
		rp_wire_refuse();
	asked->part.outcome = P2P_PART_ROWS;
	asked->flows = !is_declined(&asked->ask);
	asked->changes = (RpTableChanges) {outline, asked->ask.ignored};
}

/* Step 1. */
static void
outcomes_choose(RpNode *node, const RpPartner *partner, const List *asks)
{
	HTAB *feeds = rp_feeds_index(partner->feeds[RP_SEND]);
	bool is_held_up = rp_rounds_are_held_up(partner, RP_SEND);
	List *unreceived = NIL;
	const ListCell *cell;

	foreach(cell, asks)
	{
		Asked *asked = lfirst(cell);
		const RpFeed *feed = rp_feeds_take(feeds, asked->ask.schema, asked->ask.table);

		if (feed != NULL)
			outcome_choose(asked, partner, feed, is_held_up);
		if (feed != NULL && asked->part.outcome != P2P_PART_DESCRIBED && !asked->flows)
			unreceived = lappend(unreceived, unconstify(RpFeed *, feed));
	}
	rp_feed_status_unasked(node, partner, list_concat(unreceived, rp_feeds_left(feeds)));
}

static void
tables_close(const List *asks)
{
	const ListCell *cell;

	foreach(cell, asks)
	{
		if (((Asked *) lfirst(cell))->changes.table != NULL)
			rp_feed_table_close(((Asked *) lfirst(cell))->changes.table);
	}
}

/* Return whether the receiver must learn that a table has another definition, or none. */
static bool
is_redefined(const Asked *asked)
{
	return asked->part.outcome == P2P_PART_DESCRIBED ||
		   (asked->part.outcome == P2P_PART_NOT_SENT && has_digest(&asked->ask));
}

/* Fill in the parts, and the flags of the answer. */
static void
parts_make(RpNode *node, RpSpan *span, const List *asks, P2pFeedMessage *answer)
{
	Answering answering = {NULL,
						   {answer->budget, PG_INT32_MAX},
						   {answer->budget / 4, RP_PIECE_KEYS},
						   {answer->budget / 4, RP_PIECE_KEYS},
						   {SUMMED_BYTES, RP_SUMMED_ROWS},
						   rp_lock_room_of_pieces(),
						   span->snapshot,
						   AllocSetContextCreate(CurrentMemoryContext, "replp2p feed row",
												 ALLOCSET_DEFAULT_SIZES)};
	List *flowing = NIL;
	bool needs_all = false;
	const ListCell *cell;

	foreach(cell, asks)
	{
		Asked *asked = lfirst(cell);

		if (asked->flows)
			flowing = lappend(flowing, &asked->changes);
	}
	answer->has_changes = rp_changes_find(node, span, flowing, answer->budget);
	foreach(cell, asks)
	{
		Asked *asked = lfirst(cell);
		const P2pFeedPart *part = &asked->part;

		if (asked->flows)
			table_answer(&answering, asked);
		needs_all |= part->compares || is_redefined(asked);
		answer->is_empty &= part->entries.length == 0 && part->step == P2P_STEP_NONE;
	}
	if (needs_all)
		rp_span_need_all(span);
	answer->has_changes |= needs_all;
	answer->is_empty &= !answer->has_changes;
}

/* Return whether this node has applied nothing since its last answer. That needs no snapshot. */
static bool
is_unchanged(RpNode *node, const P2pFeedPosition *position)
{
	P2pVector *applied = palloc_object(P2pVector);

	rp_vector_applied(node, applied);
	for (uint32 i = 0; i < applied->count; i++)
	{
		const P2pFeedOrigin *entry = p2p_feed_position_find(position, &applied->entries[i].origin);

		if (applied->entries[i].seq != (entry != NULL ? entry->read.seq : 0))
			return false;
	}
	return node->progress->displaced == RP_DISPLACED_NONE;
}

/* A table can get or lose a fault on this node alone, without a transaction in a log. */
static bool
any_is_redefined(const List *asks)
{
	const ListCell *cell;

	foreach(cell, asks)
	{
		if (is_redefined(lfirst(cell)))
			return true;
	}
	return false;
}

static P2pFeedMessage
refusal_of(RpNode *node, P2pFeedReason reason)
{
	return rp_wire_refusal(reason, reason != P2P_FEED_ELSEWHERE
									   ? ""
									   : psprintf("node \"%s\" lacks transactions that the "
												  "receiver has seen",
												  rp_member_name(node, RP_SELF)));
}

/* Steps 2 to 4. Sets last->position unless the round is refused. */
static P2pFeedReason
round_run(RpNode *node, uint64 definitions_hash, const List *asks, const P2pFeedPosition *asked,
		  RpLastAnswer *last, P2pFeedMessage *answer)
{
	RpSpan *span = palloc0_object(RpSpan);
	P2pFeedReason reason;

	reason = rp_span_begin(span, node, asked, &last->position);
	/* a row that was written under a narrower filter must not leave under the former one */
	if (rp_feed_definitions()->hash != definitions_hash)
		ereport(ERROR, errcode(RP_FEED_ELSEWHERE),
				errmsg("the definitions of feeds have changed during the round"));
	if (reason == P2P_FEED_FINE)
	{
		parts_make(node, span, asks, answer);
		last->position = span->position;
	}
	tables_close(asks);
	UnregisterSnapshot(span->snapshot);
	return reason;
}

static void
answer_encode(RpNode *node, const List *asks, const P2pFeedPosition *position,
			  P2pFeedMessage *answer)
{
	StringInfo bytes = makeStringInfo();
	StringInfo parts = makeStringInfo();
	const ListCell *cell;

	RP_WIRE_PUT(bytes, p2p_put_feed_position, position);
	foreach(cell, asks)
		RP_WIRE_PUT(parts, p2p_put_feed_part, &((Asked *) lfirst(cell))->part);
	answer->position = rp_block_of(bytes);
	answer->tables = rp_block_of(parts);
	answer->is_isolated = node->nmembers > 1 && !rp_majority_is_reachable(node);
}

P2pFeedMessage
rp_feed_answer(RpNode *node, const char *partner, const P2pFeedMessage *request, RpLastAnswer *last)
{
	P2pFeedMessage answer = {P2P_FEED_ANSWER, .is_empty = true, .budget = request->budget};
	P2pFeedPosition *asked = request->position.length > 0 ? palloc_object(P2pFeedPosition) : NULL;
	uint8 hash[P2P_FEED_DIGEST_SIZE] = {0};
	bool is_busy = false;
	const List *asks = asks_read(request, hash, &is_busy);
	bool continues =
		asked != NULL && !last->has_changes && memcmp(hash, last->asked, sizeof(hash)) == 0;
	const RpFeedDefinitions *definitions = rp_feed_definitions();
	P2pFeedReason reason = P2P_FEED_FINE;

	rp_sender_required(node);
	if (continues)
		*asked = last->position;
	else if (asked != NULL && p2p_feed_position_read(request->position, asked) != P2P_OK)
		rp_wire_refuse();
	last->has_changes = true; /* in case of an ERROR */
	rp_outlines_begin(definitions);
	outcomes_choose(node, rp_partner_required(definitions, partner), asks);
	if (!continues || !last->is_quiet || is_busy || any_is_redefined(asks) ||
		!is_unchanged(node, asked))
		reason = round_run(node, definitions->hash, asks, asked, last, &answer);
	if (reason != P2P_FEED_FINE)
		return refusal_of(node, reason);
	last->has_changes = answer.has_changes;
	last->is_quiet = answer.is_empty;
	memcpy(last->asked, hash, sizeof(hash));
	answer_encode(node, asks, &last->position, &answer);
	return answer;
}
