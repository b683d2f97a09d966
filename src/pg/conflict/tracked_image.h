/*
 * tracked_image.h
 *	  The state of one key of a tracked table while it is being judged, and the rows of its
 *	  versions.
 *
 * The state is allocated in the CurrentMemoryContext of rp_tracked_look, which lasts for one
 * change.
 */
#ifndef RP_CONFLICT_TRACKED_IMAGE_H
#define RP_CONFLICT_TRACKED_IMAGE_H

#include "postgres.h"

#include "conflict/handlers.h"
#include "rows/relation.h"

/*
 * A row as an array of columns, one for each attribute of the table. Datums may point into
 * open->local.
 */
typedef struct RpImage
{
	Datum *values;
	bool *isnull;
} RpImage;

typedef struct RpTrackedKey
{
	RpNode *node;
	RpOpenRelation *open;
	const RpTableHandlers *handlers;
	TupleTableSlot *key; /* its key columns are set; NULL: not known (tracked_follow.c) */
	RpKeyHash hash;
	P2pKeySet *set;
	bool row_exists;           /* open->local has the row, locked */
	RpSlotVersion row_version; /* found by its xmin; seq 0: no row, or older than everything */
	bool is_displaced;         /* the row is in displaced_rows instead of the table */
	bool over_displaced;       /* a client has inserted the key of a displaced row */
	RpImage *here;             /* the row before newcomer, in the table or displaced; NULL: none */
	int64 newcomer;            /* index in set of the version being applied; -1: none */
	bool hands_off;            /* leave the row as it is; only find winner and standing */
	bool held;                 /* no row, and no client can insert one before our commit */
	RpImage **images;          /* by index in set; filled by rp_tracked_image */

	/* Set by rp_tracked_settle: the result of judging the set. */
	const P2pKeyVersion *winner;    /* NULL: the set is empty */
	const P2pKeyVersion **standing; /* ascending */
	uint32 nstanding;
	bool newcomer_wins;
	bool moved;    /* the set has changed since: don't use winner and standing */
	RpImage *row;  /* what the row must be; NULL: there must be none */
	bool merged;   /* made from more versions than the winner */
	bool rewrite;  /* write the row even if it is unchanged: see key_store_row() */
	char *message; /* the custom function's own error: the winner stands */
} RpTrackedKey;

/*
 * Return the row image of a version of the set that is not a delete. Reads it from the log only
 * once.
 */
RpImage *rp_tracked_image(RpTrackedKey *t, const P2pKeyVersion *version);
/*
 * Copy the columns of a slot, or of an image, in CurrentMemoryContext. The values themselves are
 * shared.
 */
RpImage *rp_image_of_slot(TupleTableSlot *slot);
RpImage *rp_image_copy(const RpImage *image, int natts);
/* Return a version of the set, with the slot instead of the origin. */
RpSlotVersion rp_tracked_slot_version(RpNode *node, const P2pKeyVersion *version);
/* Return whether the version is stable: no version can arrive any more that has not seen it. */
bool rp_tracked_is_stable(RpNode *node, const P2pKeyVersion *version);
/* Put an image into a virtual slot. */
TupleTableSlot *rp_image_to_slot(const RpImage *image, TupleTableSlot *slot);
/* Return "insert", "update" or "delete". */
const char *rp_op_name(P2pOp op);
/*
 * Read the values of the key from a version of the set that stored a row; false: there is none, or
 * the log no longer has it.
 */
bool rp_tracked_key_values(RpTrackedKey *t, TupleTableSlot *key);

/* Convert the key columns, or all columns of a row, to jsonb. */
Datum rp_key_jsonb(RpOpenRelation *open, TupleTableSlot *key);
Datum rp_image_jsonb(RpOpenRelation *open, const RpImage *image);

#endif /* RP_CONFLICT_TRACKED_IMAGE_H */
