/*
 * table.h
 *	  The table of a feed, open for one round: its partitions, and the columns that travel.
 */
#ifndef RP_FEEDS_TABLE_H
#define RP_FEEDS_TABLE_H

#include "postgres.h"

#include "access/genam.h"
#include "utils/rel.h"

#include "feeds/filter.h"
#include "feeds/wire.h"
#include "rows/key_scan.h"

typedef struct RpFeedColumn
{
	const char *name;
	Oid type;
	int32 typmod;
	Oid collation;
	bool is_ignored;        /* the receiver lacks it, computes it, or does not let it be written */
	bool is_withdrawn;      /* it travels as NULL, and the receiver resets it to its default */
	const RpCondition *one; /* the filter allows only one value; otherwise NULL */
} RpFeedColumn;

/* An ordinary table that has rows of a feed: the table itself, or one of its partitions. */
typedef struct RpLeaf
{
	Relation rel;
	Relation index; /* of its key */
	RpTableKey key;
	List *filter;
	AttrNumber *attnums;         /* for each RpFeedColumn; 0 if the table lacks it */
	int indexed[INDEX_MAX_KEYS]; /* for each column of the index, its RpFeedColumn */
	TupleTableSlot *row;         /* that was found last */
	IndexScanDesc lookups;       /* NULL before the first one */
} RpLeaf;

typedef struct RpFeedTable
{
	const RpFeed *feed;
	Relation rel;
	P2pBlock schema; /* its names on the wire */
	P2pBlock name;
	List *filter;
	List *leaves; /* RpLeaf *, by name */
	/* The sender's key, the sender's other columns, and the columns that the receiver fills in. */
	RpFeedColumn *columns;
	int nkeys;
	int nsent;
	int ncolumns;
	Snapshot snapshot; /* in which it is read; the caller sets it */
	int last_leaf;     /* in which the last lookup has found its row */
} RpFeedTable;

/*
 * Lock and open the table of a feed, with its partitions, in CurrentMemoryContext. Returns NULL if
 * it was dropped. ERROR if it cannot flow. One of the next two functions must add the columns.
 */
RpFeedTable *rp_feed_table_open(const RpFeed *feed, LOCKMODE lock);
/* For a sender: choose the columns. ERROR if the key or the filter does not allow that. */
void rp_feed_columns_choose(RpFeedTable *table);
/* For a receiver: match the columns that the sender has described. ERROR if the keys do not fit. */
void rp_feed_columns_match(RpFeedTable *table, P2pBlock described);
/* For a receiver: ERROR if the columns that the partner can write do not determine a row. */
void rp_feed_writable_check(const RpFeedTable *table);
/* Close a table. Its locks stay until the transaction ends. */
void rp_feed_table_close(RpFeedTable *table);

/* Return the columns of a sender as P2pFeedPart.columns. */
P2pBlock rp_feed_columns_describe(const RpFeedTable *table);
/* Hash the definition of the table and of its feed. The result is the same on all members. */
void rp_feed_table_digest(const RpFeedTable *table, int64 partner_id,
						  uint8 digest[P2P_FEED_DIGEST_SIZE]);

#endif /* RP_FEEDS_TABLE_H */
