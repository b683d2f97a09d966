/*
 * overlay.h
 *	  The rows that this transaction has in a shell. They take the place of the holder's rows.
 *
 * A base row is a row of the holder that the transaction has put into the shell in order to lock or
 * change it. A void base row was deleted immediately, and only locks its key. Capture does not see
 * base rows. All other rows were written by the client's statements, as in any table.
 */
#ifndef RP_PLACEMENT_OVERLAY_H
#define RP_PLACEMENT_OVERLAY_H

#include "postgres.h"

#include "nodes/pg_list.h"
#include "storage/itemptr.h"

#include "placement/shell.h"

/* The rows that the current transaction has stored in one shell. */
typedef struct RpOverlay RpOverlay;

/*
 * What a shell contains for one key: the result of rp_overlay_lookup(). The head of this file
 * explains base rows and void base rows.
 */
typedef struct RpKeyState
{
	bool is_ours;         /* this transaction has locked the key */
	bool was_fetched;     /* this transaction has a base row for the key, perhaps void */
	ItemPointerData base; /* ctid of the base row that is not void; invalid if there is none */
	bool is_busy;         /* another transaction has locked the key */
	List *updated; /* row versions (HeapTuple) that were replaced by commits after the snapshot */

	/* The following fields are set only if rp_overlay_lookup() gets a snapshot. */
	bool hides;              /* this transaction's rows take the place of the holder's row */
	ItemPointerData visible; /* ctid of the row that the snapshot sees; invalid if there is none */
} RpKeyState;

/*
 * The shells that running TRUNCATE commands are truncating. Triggers can use these shells before
 * the command ends. Each element is a list of two OIDs: the table and its old relfilenode. Only
 * statement.c writes this variable.
 */
extern List *rp_truncating;

/*
 * Return the overlay of a shell, which tracks the rows that this transaction has stored in it. If
 * there is no overlay yet, create one if `make` is set, and otherwise return NULL. ERROR if the
 * transaction has rewritten the shell, because its rows can then no longer be identified.
 */
RpOverlay *rp_overlay(Relation rel, bool make);
/*
 * Return whether this transaction has truncated the shell. If so, the overlay is the whole table,
 * and the holder's rows must be ignored. overlay may be NULL.
 */
bool rp_overlay_is_whole_table(const RpOverlay *overlay);
/* Add the row at ctid to the overlay, after the executor has stored it in the shell. */
void rp_overlay_note(RpOverlay *overlay, ItemPointer ctid);
/*
 * Insert a holder's row into the shell, unseen by capture, and return its
 * ctid. This "base row" locks its key. Waits if another transaction has locked the key.
 */
ItemPointerData rp_overlay_store(RpOverlay *overlay, Relation rel, HeapTuple row);
/*
 * Delete a row that rp_overlay_store() has inserted, but keep its key locked. The row is then
 * called void.
 */
void rp_overlay_void(RpOverlay *overlay, Relation rel, ItemPointer ctid, CommandId cid);

/*
 * Look up `key` in the shell's index, and describe its rows and locks in *state. Does not ask a
 * holder. overlay and snapshot may be NULL.
 */
void rp_overlay_lookup(RpOverlay *overlay, Relation rel, const Datum *key, Snapshot snapshot,
					   RpKeyState *state);
/*
 * Return the ctids of this transaction's rows in a shell that are visible to `snapshot`. The array
 * has *n elements, and is allocated in CurrentMemoryContext.
 */
ItemPointer rp_overlay_rows(RpOverlay *overlay, Relation rel, Snapshot snapshot, size_t *n);

/*
 * Return the row version at ctid in a shell, palloc'd, whether or not it is visible. Returns NULL
 * if the version was removed.
 */
HeapTuple rp_overlay_version(Relation rel, ItemPointer ctid);
/* The same, with an ERROR instead of NULL. VACUUM can remove a row after its rollback. */
HeapTuple rp_overlay_version_required(Relation rel, ItemPointer ctid);
/* Return whether xid is the transaction in which the placement worker fills a replica. */
bool rp_is_filling(TransactionId xid);

/*
 * Delete all rows that this transaction has stored in shells. Capture does not see these deletions.
 * Call this before the commit.
 */
void rp_overlays_remove(void);
/* Discard this backend's list of overlays. Call this when the transaction has ended. */
void rp_overlays_forget(void);

#endif /* RP_PLACEMENT_OVERLAY_H */
