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

/* A "look": a local table that is open for reading and hashing in one snapshot. */
typedef struct RpLook
{
	RpNode *node;
	Relation rel;
	Snapshot snapshot;
	P2pVector vector;    /* the transactions that the snapshot sees */
	uint64 followed_seq; /* rp_followed_seq(), read before the snapshot */
	bool is_judged;     /* apply had judged the displaced rows after the transactions in `covers` */
	bool still;         /* nobody writes concurrently, so the transaction's snapshot is used */
	bool has_key;       /* if false, the whole row serves as its key, and keys need not be unique */
	int settings_level; /* GUC nesting level of the pinned settings */
	RpRowHasher *hasher;
	RpPiece *piece;          /* the key interval to read; NULL for the whole table */
	void (*pace)(void *arg); /* called periodically during a scan; may be NULL */
	void *arg;
	uint64 nrows; /* number of rows that the last scan has read */
} RpLook;

/*
 * Open a table or materialized view for hashing with `seed`, and initialize *look. Waits until this
 * node has applied the vector `covers`, and then takes a snapshot. ERROR if the wait exceeds 30
 * seconds. If covers is NULL, the transaction's snapshot is used, and look->vector is not set. Call
 * this in a transaction that can take a new snapshot.
 */
void rp_look_begin(RpLook *look, RpNode *node, Oid relid, const uint8 *seed,
				   const P2pVector *covers);
/* Release the snapshot, the table and the settings that rp_look_begin() has taken. */
void rp_look_end(RpLook *look);
/*
 * Raise an ERROR unless look->rel is an ordinary table. The rows of a materialized view can be
 * counted, but not copied.
 */
void rp_look_table_required(const RpLook *look);
/*
 * Restrict later scans of `look` to the key interval `piece`. Returns false if this node sorts the
 * keys in a different order than piece->order describes.
 */
bool rp_look_limit(RpLook *look, const P2pPiece *piece);

/*
 * Scan the table or piece, and add up the row hashes in each hash range (core/p2p_compare.h).
 * `sums` has P2P_COMPARE_RANGES elements. Displaced rows are included. If the piece has more than
 * `limit` rows or takes too long, stop early and return the last key that was read, encoded.
 * Otherwise return NULL. With a limit of 0, the scan never stops early.
 */
bytea *rp_look_sums(RpLook *look, uint32 limit, uint64 *sums);
/*
 * The callback of rp_look_rows(). `key` is the hash of the row's key, and `hash` is the hash of the
 * row.
 */
typedef void (*RpLookVisit)(const uint8 *key, uint64 hash, TupleTableSlot *row, void *arg);
/*
 * Scan the table or piece, and call `visit` for each row whose hash range (core/p2p_compare.h) is
 * set in the bitmap `ranges`.
 */
void rp_look_rows(RpLook *look, const uint8 *ranges, RpLookVisit visit, void *arg);
/* Return the "place" of a row, which is its ctid encoded as a nonzero number. */
uint64 rp_look_place(TupleTableSlot *row);
/* Convert a result of rp_look_place() back to a ctid. */
ItemPointerData rp_place_tid(uint64 place);
/*
 * Read the row at `place` (from rp_look_place()) into the slot `row`. Returns false if the snapshot
 * sees no row there, or if the hash of the row's key is not `key`.
 */
bool rp_look_at(RpLook *look, const uint8 *key, uint64 place, TupleTableSlot *row);
/*
 * Return whether a place is that of a displaced row (RpDisplacedKey.place). rp_look_at() finds no
 * row at such a place.
 */
bool rp_place_is_displaced(uint64 place);

/*
 * Return the seq of the last local transaction that apply has checked against the displaced rows
 * (conflict/displaced.h). A client's write can supersede a displaced row, and apply then removes
 * the row.
 */
uint64 rp_followed_seq(RpNode *node);

/* A displaced row (conflict/displaced.h), as rp_look_displaced() returns it. */
typedef struct RpDisplacedKey
{
	uint8 key[P2P_COMPARE_KEY_SIZE]; /* hash of the row's key */
	uint64 hash;      /* hash of the row; differs from the hash that it would have in its table */
	uint64 place;     /* changes when the row is displaced again, or by another row version */
	RpKeyHash stored; /* the row's key_hash in replp2p.displaced_rows */
	/* false if a local client may have superseded the row by a later write to its key */
	bool is_current;
	bool in_table; /* set by rp_look_sums() if a row in the table has the same key */
} RpDisplacedKey;

/*
 * Return the displaced rows of the table or piece as a hash table of RpDisplacedKey, or NULL if
 * there are none. The rows are read in look->snapshot. So a row that moves back into its table is
 * found either in the result or in the table.
 */
HTAB *rp_look_displaced(RpLook *look);
/*
 * Return the hashes of all keys that changed between the vector `since` and look->snapshot. The
 * keys of displaced rows without is_current are included. The result is an array of *n hashes of
 * P2P_COMPARE_KEY_SIZE bytes each. Returns NULL if the changed keys cannot be determined.
 */
uint8 *rp_look_changes(RpLook *look, const P2pVector *since, uint32 *n);

#endif /* RP_COMPARE_LOOK_H */
