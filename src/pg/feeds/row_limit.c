/*
 * row_limit.c
 *	  Puts a row into an entry of an answer, unless it is too large for a message.
 *
 * The entry of such a row says that there is none, and that this can change. So the receiver
 * removes its old row, lets the key wait, and asks for it again. That happens every few rounds, so
 * most of these rows are recognized by their stored size, without reading their values.
 */
#include "postgres.h"

#include "access/detoast.h"
#include "catalog/pg_type_d.h"

#include "feeds/read_rows.h"
#include "feeds/row_limit.h"
#include "feeds/status.h"

/* Each of the three kinds of entries (answer.c) can exceed its share of the budget by one entry. */
StaticAssertDecl(3 * (P2P_FEED_MAX_ROW + P2P_FEED_MAX_KEY) + 2 * P2P_FEED_MAX_BUDGET <
					 P2P_FEED_MAX_MESSAGE,
				 "an answer with the largest rows fits into a message");

/* Return the size of the sent values without compression. The text of a bytea has two digits. */
static size_t
stored_size(const RpFeedTable *table, const RpLeaf *leaf)
{
	size_t size = 0;

	for (int i = 0; i < table->nsent; i++)
	{
		Form_pg_attribute att;
		bool isnull;
		Datum value;

		if (table->columns[i].is_ignored || leaf->attnums[i] <= 0)
			continue;
		att = TupleDescAttr(leaf->row->tts_tupleDescriptor, leaf->attnums[i] - 1);
		value = slot_getattr(leaf->row, leaf->attnums[i], &isnull);
		if (!isnull && att->attlen == -1)
			size += toast_raw_datum_size(value) * (att->atttypid == BYTEAOID ? 2 : 1);
	}
	return size;
}

static void
row_withhold(const RpFeedTable *table, P2pFeedEntry *entry)
{
	const RpPartner *partner = rp_partner_find(rp_feed_definitions(), table->feed->partner);

	Assert(table->feed->direction == RP_SEND);
	*entry = (P2pFeedEntry) {.is_unsettled = true, .key = entry->key};
	if (partner != NULL)
		rp_feed_status_large_row(rp_node_required(), partner, table->feed);
}

size_t
rp_feed_entry_fill(const RpFeedTable *table, const RpLeaf *leaf, P2pFeedEntry *entry)
{
	bool may_fit = stored_size(table, leaf) <= P2P_FEED_MAX_ROW;
	P2pBlock row = may_fit ? rp_feed_row_encode(table, leaf, leaf->row) : (P2pBlock) {NULL, 0};

	entry->has_row = true;
	entry->row = row;
	if (!may_fit || row.length > P2P_FEED_MAX_ROW)
		row_withhold(table, entry);
	return entry->key.length + row.length;
}
