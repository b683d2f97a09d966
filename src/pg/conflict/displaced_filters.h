/*
 * displaced_filters.h
 *	  Which tables and keys have displaced rows, according to the filters in apply's memory.
 *	  Included by displaced.h.
 */
#ifndef RP_DISPLACED_FILTERS_H
#define RP_DISPLACED_FILTERS_H

#include "node/progress/progress.h"
#include "rows/relation.h"

/*
 * Note in memory that the key with this hash has a displaced row in table relid. That row is then
 * due, and so are the rows that it has displaced.
 */
void rp_displaced_filters_add(Oid relid, RpKeyHash hash);
/* Return whether the table may have displaced rows. Reads memory only. */
bool rp_displaced_may_be_in_table(Oid relid);
/* Return whether the key with this hash may have a displaced row. Reads memory only. */
bool rp_displaced_may_have_key(RpKeyHash hash);
/* Return whether it is certain that no table has displaced rows. */
bool rp_displaced_is_empty(void);
/* Return whether rp_displaced_is_dirty() is true for any table. */
bool rp_displaced_any_dirty(void);
/* Make all displaced rows of a table due. Does nothing if the table has none. */
void rp_displaced_touch_table(Oid relid);
/* The same, also for the tables that await it. Call this if any of its rows may have changed. */
void rp_displaced_touch(Oid relid);
/* Make the rows due that watch the hash of a key, or one of rp_neighbour_hashes(). */
void rp_displaced_touch_hash(Oid relid, RpKeyHash hash);
/* Note that another process has written the table. The change logs say which keys. */
void rp_displaced_touch_logged(Oid relid);
/* Return whether rp_displaced_touch_hash() is of use: some of the table's rows are not due. */
bool rp_displaced_is_watched(Oid relid);
/* Let the displaced row with the key hash `row` watch a hash. */
void rp_displaced_watch(Oid relid, RpKeyHash watched, RpKeyHash row);
/* Return the key hashes (RpKeyHash *) of the rows that watch a hash, or have done so. */
List *rp_displaced_watchers(Oid relid, RpKeyHash watched);
/* Note that orphans of a table wait for rows in the tables `parents` (OIDs) of a foreign key. */
void rp_displaced_await(Oid relid, Oid foreign_key, const List *parents);
/* Return the OIDs of the tables whose orphans may wait for a row of this one. */
const List *rp_displaced_awaiting(Oid parent);
/* Note whether a displaced row is a claim (claims.h). Return whether that has changed. */
bool rp_displaced_set_claim(RpKeyHash hash, bool is_claim);
bool rp_displaced_is_claim(RpKeyHash hash);
/* Return whether the key with this hash may have a pin (rp_displaced_pin). */
bool rp_displaced_may_be_pinned(Oid relid, RpKeyHash hash);
/* Note that it has one. */
void rp_displaced_note_pin(Oid relid, RpKeyHash hash);
/* Return the oids of the tables that may have displaced rows, in CurrentMemoryContext. */
List *rp_displaced_tables(void);
/* Return whether a displaced row of a table may be due. */
bool rp_displaced_is_dirty(Oid relid);

/* What has happened to a table since its displaced rows were judged. */
typedef struct RpDisplacedNews
{
	bool all_are_due;
	bool has_logged_writes; /* rp_displaced_touch_logged() */
	List *written_parents;  /* OIDs of the awaited tables for which that was called */
	bool may_be_altered;
	uint64 rows; /* that the last walk over all rows has judged */
} RpDisplacedNews;

/* Return the news of a table that may have displaced rows, and forget them. */
RpDisplacedNews rp_displaced_news_take(Oid relid);
/*
 * Return the key hashes (RpKeyHash *) of the rows that a touch has made due, and forget them. The
 * list can have duplicates, and rows that are gone.
 */
List *rp_displaced_touched_take(Oid relid);
/* The same. But if it would be cheaper to judge all rows, return NIL and set *all_are_due. */
List *rp_displaced_due_take(Oid relid, bool *all_are_due);
/* Forget all watches of a table, before a walk over all its rows. `indexes` is its OID list. */
void rp_displaced_watches_reset(Oid relid, const List *indexes);
/* Return whether the watches were made with these indexes. */
bool rp_displaced_watches_fit(Oid relid, const List *indexes);
/* Note how many rows that walk has judged. */
void rp_displaced_watches_complete(Oid relid, uint64 rows);
/*
 * Note in memory that a table has no displaced rows any more. Call after the commit of the
 * transaction that found none left.
 */
void rp_displaced_table_done(Oid relid);

#endif /* RP_DISPLACED_FILTERS_H */
