/*
 * look.h
 *	  Reads and hashes a local table in one snapshot (a "look"), to compare it with another node.
 */
#ifndef RP_COMPARE_LOOK_H
#define RP_COMPARE_LOOK_H

#include "postgres.h"

#include "utils/hsearch.h"
#include "utils/snapshot.h"

#include "compare/piece.h"
#include "node/shmem.h"
#include "rows/relation.h"
#include "rows/row_hash.h"

/* A snapshot of one table. */
typedef struct RpLook
{
	RpNode *node;
	Relation rel;
	Snapshot snapshot;
	P2pVector vector;    /* what the snapshot contains */
	uint64 followed_seq; /* rp_followed_seq(), read before the snapshot */
	bool still;          /* no concurrent writes: the transaction's snapshot is used */
	bool has_key;        /* false: all values of a row are its key, and several rows can have it */
	int settings_level;
	RpRowHasher *hasher;
	RpPiece *piece;          /* NULL: the whole table */
	void (*pace)(void *arg); /* called now and then during a scan; may be NULL */
	void *arg;
	uint64 nrows; /* number of rows that the last scan has read */
} RpLook;

/*
 * Take a snapshot that includes `covers`, and open the table. Waits until this node has applied
 * `covers`. If covers is NULL, use the snapshot of the transaction; its vector is not set. ERROR if
 * the wait exceeds 30 seconds. relid can also be a materialized view. Must be called in a
 * transaction that can take a new snapshot.
 */
void rp_look_begin(RpLook *look, RpNode *node, Oid relid, const uint8 *seed,
				   const P2pVector *covers);
void rp_look_end(RpLook *look);
/*
 * ERROR unless the relation is an ordinary table. The rows of a materialized view can only be
 * counted, but not copied.
 */
void rp_look_table_required(const RpLook *look);
/*
 * Restrict the look to one piece. Returns false if the local key order differs from the order that
 * the piece assumes.
 */
bool rp_look_limit(RpLook *look, const P2pPiece *piece);

/*
 * Add up the hashes of the rows in each range, displaced ones included: P2P_COMPARE_RANGES sums. If
 * there are more rows than `limit` in the piece, or it takes too long, end the piece earlier, and
 * return its last key; otherwise NULL. limit 0: never do so.
 */
bytea *rp_look_sums(RpLook *look, uint32 limit, uint64 *sums);
/* Called with the hashes of a row and of its key, and the row. */
typedef void (*RpLookVisit)(const uint8 *key, uint64 hash, TupleTableSlot *row, void *arg);
/* Visit the rows of these ranges. ranges: a bit for each. */
void rp_look_rows(RpLook *look, const uint8 *ranges, RpLookVisit visit, void *arg);
/* Convert the ctid of a row to a nonzero number, its "place", and a place back to a ctid. */
uint64 rp_look_place(TupleTableSlot *row);
ItemPointerData rp_place_tid(uint64 place);
/*
 * Fetch the row at a place. Returns false if there is no row, if its key is not `key`, or if the
 * snapshot does not show it.
 */
bool rp_look_at(RpLook *look, const uint8 *key, uint64 place, TupleTableSlot *row);
/* The place of a displaced row: nothing is found there. */
#define RP_PLACE_DISPLACED ((uint64) 1 << 16)

/*
 * Return the local seq up to which apply has removed the displaced rows that clients' writes have
 * superseded.
 */
uint64 rp_followed_seq(RpNode *node);

/* A row that is displaced in this snapshot (conflict/displaced.h). */
typedef struct RpDisplacedKey
{
	uint8 key[P2P_COMPARE_KEY_SIZE];
	uint64 hash;      /* of the row */
	RpKeyHash stored; /* finds it in replp2p.displaced_rows */
	/* false: a client here has written the key since, and the row may be superseded */
	bool is_settled;
	bool in_table; /* rp_look_sums(): a row of the table has replaced it */
} RpDisplacedKey;

/*
 * Return the displaced rows of the table or piece as a set, by the hashes of their keys; NULL:
 * there are none. A row that returns later is in the set, and one that has returned is in the
 * table.
 */
HTAB *rp_look_displaced(RpLook *look);
/*
 * Return the hashes of all keys that have changed between a vector and this snapshot, and of
 * displaced rows that are not settled: *n times P2P_COMPARE_KEY_SIZE bytes. NULL if they are not
 * known.
 */
uint8 *rp_look_changes(RpLook *look, const P2pVector *since, uint32 *n);

#endif /* RP_COMPARE_LOOK_H */
