/*
 * tracked_image.h
 *	  The state of one key of a tracked table while it is being judged, and the rows of its
 *	  versions.
 *
 * The state is allocated in the CurrentMemoryContext of rp_tracked_key_load, which lasts for one
 * change.
 */
#ifndef RP_CONFLICT_TRACKED_IMAGE_H
#define RP_CONFLICT_TRACKED_IMAGE_H

#include "postgres.h"

#include "conflict/handlers.h"
#include "rows/relation.h"

/*
 * A row as arrays of values and null flags, with one element for each attribute of the table. The
 * Datums may point into the tuple in RpOpenRelation.local.
 */
typedef struct RpImage
{
	Datum *values;
	bool *isnull;
} RpImage;

/*
 * The working state for one key of a tracked table, while apply computes the key's row from its key
 * set. rp_tracked_key_load() loads the state, and rp_tracked_resolve() computes the row.
 */
typedef struct RpTrackedKey
{
	RpNode *node;
	RpOpenRelation *open;
	const RpTableHandlers *handlers;
	/* has the key's columns; NULL if their values are unknown (tracked_follow.c) */
	TupleTableSlot *key;
	RpKeyHash hash;
	P2pKeySet *set;
	bool row_exists; /* the table has a row with this key; it is in open->local, and is locked */
	/*
	 * The version of the local row, by its xmin. Its seq is 0 if there is no row, or if the row is
	 * older than every other version
	 */
	RpSlotVersion row_version;
	bool is_displaced;   /* the key's row is in replp2p.displaced_rows instead of the table */
	bool over_displaced; /* the key has a displaced row, and a client has inserted the key again */
	/* the key's row before the change, from the table or displaced; NULL if there was none */
	RpImage *here;
	int64 newcomer; /* index in set of the version that is being applied; -1 if there is none */
	bool hands_off; /* do not write the row; only compute winner and siblings */
	bool held;      /* the key has no row, and no client can insert one before apply commits */
	/* the rows of the versions, by index in set; a cache for rp_tracked_image() */
	RpImage **images;

	/* rp_tracked_resolve() sets the remaining fields. */
	const P2pKeyVersion *winner;    /* the version that wins; NULL if the set is empty */
	const P2pKeyVersion **siblings; /* in ascending order */
	uint32 nsiblings;
	bool newcomer_wins;
	/* set has changed since winner and siblings were computed, so they must not be used */
	bool moved;
	RpImage *row;   /* the row that the key must have; NULL if it must have none */
	bool merged;    /* row was computed from other versions besides the winner */
	bool is_serial; /* by_statement has merged several heads, and no statement has lost */
	const P2pKeyVersion *loser; /* or this head has seen one that may have */
	bool rewrite; /* write the row even if it is unchanged; see key_store_row() in tracked.c */
	/* error message if the handler has failed; the row is then that of the winner */
	char *message;
} RpTrackedKey;

/*
 * Return the row that version has written. version must point into t->set, and must not be a
 * delete. The row is read from the log once, and then cached in t->images.
 */
RpImage *rp_tracked_image(RpTrackedKey *t, const P2pKeyVersion *version);
/*
 * Return the columns of slot as an RpImage in CurrentMemoryContext. Values that are passed by
 * reference are not copied.
 */
RpImage *rp_image_of_slot(TupleTableSlot *slot);
/*
 * Copy an image with natts columns into CurrentMemoryContext. Values that are passed by reference
 * are not copied.
 */
RpImage *rp_image_copy(const RpImage *image, int natts);
/* Convert a version in a key set to an RpSlotVersion, which names the origin by its slot. */
RpSlotVersion rp_tracked_slot_version(RpNode *node, const P2pKeyVersion *version);
/*
 * Return whether version is stable, which means that every version that can still arrive has seen
 * it.
 */
bool rp_tracked_is_stable(RpNode *node, const P2pKeyVersion *version);
/* Store the columns of image in the virtual tuple slot, and return slot. */
TupleTableSlot *rp_image_to_slot(const RpImage *image, TupleTableSlot *slot);
/* Return the name of op: "insert", "update" or "delete". */
const char *rp_op_name(P2pOp op);
/*
 * Find the column values of a key of which only the hash is known. This reads the row of an insert
 * or update in t->set from the log into the slot key. Return false if the set has no insert or
 * update that is still in the log.
 */
bool rp_tracked_key_values(RpTrackedKey *t, TupleTableSlot *key);

/* Return the key columns of the row in the slot key as a jsonb object. */
Datum rp_key_jsonb(RpOpenRelation *open, TupleTableSlot *key);
/* Return the columns of image as a jsonb object, without dropped and generated columns. */
Datum rp_image_jsonb(RpOpenRelation *open, const RpImage *image);

#endif /* RP_CONFLICT_TRACKED_IMAGE_H */
