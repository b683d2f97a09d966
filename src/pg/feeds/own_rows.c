/*
 * own_rows.c
 *	  Keeps a new feed from replacing the receiver's own rows by mistake.
 *
 * The first comparison deletes each row within the filter that the partner lacks. That is harmless
 * for the rows of an earlier feed from the same partner:
 *
 *	  the feed that is being replaced	all rows within its filter
 *	  a feed that has ended				those that no client has written since, judged by their xmin
 *
 * An earlier feed that has ignored deletes does not count, unless the new one does so too. The
 * receiver may have the only copy of its rows.
 */
#include "postgres.h"

#include "access/sysattr.h"
#include "access/tableam.h"
#include "miscadmin.h"
#include "utils/snapmgr.h"

#include "feeds/former_feeds.h"
#include "feeds/own_rows.h"
#include "feeds/table.h"
#include "server/compat_tables.h"
#include "support/attempt.h"

/* The rows of an earlier feed in one leaf. */
typedef struct SentRows
{
	const RpFeed *feed;
	Oid leaf;
	List *filter;
	uint64 xids_since; /* that were assigned since it has ended; 0 if it has not */
} SentRows;

/* Callback of rp_attempt_catch_lasting(). The columns of an ended feed may be gone. */
static void
filter_make(void *arg)
{
	SentRows *rows = arg;

	rows->filter = rp_filter_make(rows->feed->filter, rows->leaf);
}

static List *
sent_rows_add(List *sent, const RpFeed *feed, SentRows earlier)
{
	SentRows *rows = memcpy(palloc_object(SentRows), &earlier, sizeof(earlier));

	return (feed->keeps_rows || !earlier.feed->keeps_rows) &&
				   rp_attempt_catch_lasting(filter_make, rows)
			   ? lappend(sent, rows)
			   : sent;
}

static bool
was_sent(const List *sent, TupleTableSlot *row, FullTransactionId next)
{
	bool isnull;
	TransactionId xmin =
		DatumGetTransactionId(slot_getsysattr(row, MinTransactionIdAttributeNumber, &isnull));
	/* a frozen row can seem younger than it is, but never older */
	uint32 age = XidFromFullTransactionId(next) - xmin;
	const ListCell *cell;

	foreach(cell, sent)
	{
		const SentRows *rows = lfirst(cell);

		if (age > rows->xids_since && rp_filter_covers(rows->filter, row))
			return true;
	}
	return false;
}

static int64
leaf_count(const RpLeaf *leaf, const RpFeed *feed, const RpFeed *replaced, const List *formers)
{
	Snapshot snapshot = RegisterSnapshot(GetLatestSnapshot());
	FullTransactionId next = ReadNextFullTransactionId();
	Oid relid = RelationGetRelid(leaf->rel);
	List *sent = replaced != NULL ? sent_rows_add(NIL, feed, (SentRows) {replaced, relid}) : NIL;
	TableScanDesc scan;
	const ListCell *cell;
	int64 n = 0;

	foreach(cell, formers)
	{
		const RpFormerFeed *former = lfirst(cell);

		if (FullTransactionIdIsValid(former->ended_at) &&
			FullTransactionIdPrecedes(former->ended_at, next))
			sent = sent_rows_add(sent, feed,
								 (SentRows) {former->feed, relid,
											 .xids_since = next.value - former->ended_at.value});
	}
	scan = rp_table_scan_begin(leaf->rel, snapshot);
	while (table_scan_getnextslot(scan, ForwardScanDirection, leaf->row))
	{
		CHECK_FOR_INTERRUPTS();
		n += rp_filter_covers(leaf->filter, leaf->row) && !was_sent(sent, leaf->row, next);
	}
	ExecClearTuple(leaf->row);
	table_endscan(scan);
	UnregisterSnapshot(snapshot);
	return n;
}

void
rp_own_rows_check(RpNode *node, const RpFeed *feed, const RpFeed *replaced)
{
	RpFeedTable *table = rp_feed_table_open(feed, ShareLock);
	const List *formers = rp_former_feeds(node, feed);
	const ListCell *cell;
	int64 n = 0;

	Assert(feed->direction == RP_RECEIVE && table != NULL);
	foreach(cell, table->leaves)
		n += leaf_count(lfirst(cell), feed, replaced, formers);
	if (n > 0)
		ereport(ERROR, errcode(ERRCODE_OBJECT_NOT_IN_PREREQUISITE_STATE),
				errmsg_plural("the feed would replace %lld row of table \"%s\"",
							  "the feed would replace %lld rows of table \"%s\"", n, (long long) n,
							  RelationGetRelationName(table->rel)),
				replaced != NULL && replaced->keeps_rows && !feed->keeps_rows
					? errdetail("It was defined with deletes => false, so partner \"%s\" may no "
								"longer have these rows.",
								feed->partner)
					: errdetail("Within its filter, the table gets the rows of partner \"%s\", and "
								"no others.",
								feed->partner),
				errhint("Give a filter that covers only the partner's rows. If the rows are not "
						"needed, add the argument replace => true."));
	rp_feed_table_close(table);
}
