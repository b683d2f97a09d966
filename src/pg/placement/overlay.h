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

typedef struct RpOverlay RpOverlay;

/* The state of one key in a shell. */
typedef struct RpKeyState
{
	bool is_ours;         /* this transaction has locked the key */
	bool was_fetched;     /* this transaction has a base row for the key, perhaps void */
	ItemPointerData base; /* the base row that is not void; invalid: none */
	bool is_busy;         /* another transaction has locked the key */
	List *updated;        /* copies of the versions that commits after the snapshot have replaced */

	/* For the snapshot: */
	bool hides;              /* the holder's row does not count */
	ItemPointerData visible; /* the row that the snapshot shows; invalid: none */
} RpKeyState;

/*
 * The shells of the running TRUNCATE commands, each as a list of its OID and its old relfilenode.
 * Triggers can use them before the command ends. Writer: statement.c.
 */
extern List *rp_truncating;

/*
 * Return the overlay of a shell. NULL if the transaction has put nothing there, unless `make`.
 * ERROR if the transaction has rewritten the shell, so that its rows cannot be told apart any more.
 */
RpOverlay *rp_overlay(Relation rel, bool make);
/*
 * Return whether this transaction has truncated the shell. Then no row of a holder counts. overlay
 * may be NULL.
 */
bool rp_overlay_is_all(const RpOverlay *overlay);
/* Note that the executor has stored a row. */
void rp_overlay_note(RpOverlay *overlay, ItemPointer ctid);
/*
 * Store a base row for command cid, and return its ctid. Waits if another transaction has locked
 * the key.
 */
ItemPointerData rp_overlay_store(RpOverlay *overlay, Relation rel, HeapTuple row, CommandId cid);
/* Make a base row void. */
void rp_overlay_void(RpOverlay *overlay, Relation rel, ItemPointer ctid, CommandId cid);

/* Look up a key. overlay and snapshot may be NULL. */
void rp_overlay_look(RpOverlay *overlay, Relation rel, const Datum *key, Snapshot snapshot,
					 RpKeyState *state);
/* Return the ctids of the rows that a snapshot shows, in CurrentMemoryContext. */
ItemPointer rp_overlay_rows(RpOverlay *overlay, Relation rel, Snapshot snapshot, size_t *n);

/* Return a copy of a version in a shell, visible or not; NULL if it was removed. */
HeapTuple rp_overlay_version(Relation rel, ItemPointer ctid);
/* Return whether xid is the transaction in which the placement worker fills a replica. */
bool rp_is_filling(TransactionId xid);

/*
 * Remove all rows of this transaction from all shells, unseen by capture. Call before the commit.
 */
void rp_overlays_remove(void);
/* Call when the transaction has ended. */
void rp_overlays_forget(void);

#endif /* RP_PLACEMENT_OVERLAY_H */
