/*
 * changes.h
 *	  Finds the keys of a partner's rows that may have changed since its position.
 */
#ifndef RP_FEEDS_CHANGES_H
#define RP_FEEDS_CHANGES_H

#include "postgres.h"

#include "utils/hsearch.h"

#include "feeds/outline.h"
#include "feeds/position.h"

typedef struct RpChangedKey
{
	uint8 hash[P2P_FEED_DIGEST_SIZE]; /* of `key`; the key of the hash table */
	P2pBlock key;
	int leaf;          /* that probably has its row */
	bool is_unsettled; /* as in P2pFeedEntry */
} RpChangedKey;

/* The changes of one sent table. */
typedef struct RpTableChanges
{
	RpOutline outline;
	P2pBlock ignored;   /* as in P2pFeedAsk */
	RpFeedTable *table; /* NULL until the round needs it */
	bool is_altered;    /* since its outline, so the snapshot must not read it */
	HTAB *set;          /* of RpChangedKey; NULL while there is none */
	List *keys;         /* its entries, in the order of their first change */
	bool compares;      /* some changes are not among the keys */
} RpTableChanges;

/*
 * Fill in the RpTableChanges in a list, in CurrentMemoryContext, and raise `needed` in
 * span->position. All keys pass the filter of their table, and have at most `budget` bytes
 * together. Returns whether the logs have a transaction that concerns one of the tables.
 */
bool rp_changes_find(RpNode *node, RpSpan *span, List *tables, uint32 budget);
/*
 * Open changes->table for a snapshot, unless it is open. Returns false if there is no room for its
 * locks, or if it was altered meanwhile. In the second case, the table is compared.
 */
bool rp_changes_open(RpTableChanges *changes, Snapshot snapshot, RpLockRoom *room);
/* Return whether a key is among the changes of a table. */
bool rp_changes_have(const RpTableChanges *changes, P2pBlock key);

#endif /* RP_FEEDS_CHANGES_H */
