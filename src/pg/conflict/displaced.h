/*
 * displaced.h
 *	  Displaced rows: live rows that are kept out of their table because a greater row has the same
 *	  value in a second unique index. Shared by unique.c (storing a row), displaced.c (the tables),
 *	  displaced_filters.c (what is in memory), displaced_notes.c (local writes) and
 *	  displaced_follow.c (bringing rows back).
 *
 * Only apply calls these functions, in a transaction unless the comment says otherwise.
 *
 * To "judge" a row means to compare it with the rows in the table that conflict with it, and to
 * decide whether it belongs in the table or is displaced.
 */
#ifndef RP_DISPLACED_H
#define RP_DISPLACED_H

#include "conflict/displaced_filters.h"
#include "node/progress.h"
#include "node/slot_version.h"
#include "rows/relation.h"
#include "rows/transaction.h"

/* Read which tables and keys have displaced rows. Call it once, before following the own log. */
void rp_displaced_load(RpNode *node);
/*
 * Return whether apply must read this member's log to find the writes that supersede displaced
 * rows. That is true for this node, and for the sponsor from which a join copied displaced rows.
 */
bool rp_displaced_follows(int slot);
/*
 * Keep versions from being dropped as stable before displaced_follow.c has judged the displaced
 * rows.
 */
void rp_displaced_hold(RpNode *node);
/*
 * Store row, with its version, as displaced by the row "by"; replaces an older displaced row of the
 * key. If row is in its table, the caller removes it there. Call it as the table's owner.
 */
void rp_displaced_put(RpApplyTransaction *txn, RpOpenRelation *open, TupleTableSlot *row,
					  const RpSlotVersion *version, TupleTableSlot *by,
					  const RpSlotVersion *by_version);
/*
 * Store the version of a row in the table that displaces others (a "pin"). So the row stays
 * comparable after its version has been dropped as stable everywhere else.
 */
void rp_displaced_pin(RpOpenRelation *open, TupleTableSlot *row, const RpSlotVersion *version);
/* Note that a row has a new version: if the row is pinned, update its pin. */
void rp_displaced_pin_renew(RpOpenRelation *open, TupleTableSlot *row,
							const RpSlotVersion *version);
/* Read the version with which the row of that key is pinned; false: it is not pinned. */
bool rp_displaced_pinned(RpOpenRelation *open, TupleTableSlot *row, RpSlotVersion *version);
/* The key of the table has changed, or its type: compute the hashes of its displaced rows again. */
void rp_displaced_rekey(Oid relid);
/*
 * Delete the displaced rows that this transaction's TRUNCATE of the table removes: those not
 * greater than it.
 */
void rp_displaced_truncate(RpApplyTransaction *txn, Oid relid);

/* A row of displaced_rows. */
typedef struct RpDisplacedRow
{
	RpKeyHash hash;
	RpSlotVersion version;
	bytea *image;
	RpSlotVersion by_version; /* of the row that the view displaced names as displacing it */
	int known_slot;           /* the node that displaced it: this one, or the sponsor of our join */
	/* that node's own writes up to this seq were known when it displaced the row */
	uint64 known_seq;
} RpDisplacedRow;

/*
 * Return up to limit displaced rows of a table (RpDisplacedRow *), in descending order of version.
 * Begin below the row after, or with the greatest row if after is NULL. Allocated in
 * CurrentMemoryContext.
 */
List *rp_displaced_list(Oid relid, const RpDisplacedRow *after, int limit);
/* Delete the displaced row of that key. */
void rp_displaced_forget(Oid relid, RpKeyHash hash);
/*
 * Delete the displaced row of that key if a client's write with this version supersedes it. If hash
 * is NULL, do so for all displaced rows of the table. A write supersedes rows that are less than it
 * and were displaced before apply knew of it (rp_displaced_is_news).
 */
void rp_displaced_forget_older(Oid relid, const RpKeyHash *hash, const RpSlotVersion *version);
/* Return whether a client's write with this version was not known when the row was displaced. */
bool rp_displaced_is_news(const RpDisplacedRow *row, const RpSlotVersion *version);
/* Store that "by" is the row that displaces row, for the view displaced. */
void rp_displaced_set_by(RpOpenRelation *open, const RpDisplacedRow *row, TupleTableSlot *by,
						 const RpSlotVersion *by_version);
/*
 * Call load() for a table when apply starts, in a subtransaction. If that fails, log a warning, so
 * that no table and no code of its owner can keep apply from starting.
 */
void rp_displaced_try(Oid relid, void (*load)(Oid relid), const char *what);
/*
 * Open a table whose displaced rows are to be judged. NULL: the table was dropped, or has no
 * replica identity any more. The lock is kept until the transaction ends.
 */
RpOpenRelation *rp_displaced_open(Oid relid);
/* Like rp_displaced_open(), but also opens a table without a key. */
RpOpenRelation *rp_displaced_open_any(Oid relid);
/*
 * Return a map for reading of a table with displaced rows, or NULL. Takes no lock: apply calls it
 * when it starts.
 */
RpRelationMap *rp_displaced_map(Oid relid);
/* Delete the pins of a table, except those of the keys in used (RpKeyHash *). */
void rp_displaced_unpin(Oid relid, List *used);

/*
 * Find the displaced row of key: its version, and its image in out (virtual). False: there is none.
 */
bool rp_displaced_find(RpOpenRelation *open, TupleTableSlot *key, RpSlotVersion *version,
					   TupleTableSlot *out);
/* Forget the displaced row of key, because a greater version of the key was applied. */
void rp_displaced_drop(RpApplyTransaction *txn, RpOpenRelation *open, TupleTableSlot *key);

#endif /* RP_DISPLACED_H */
