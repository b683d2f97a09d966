/*
 * piece.h
 *	  A piece of a table: the rows whose keys lie between two bounds.
 */
#ifndef RP_COMPARE_PIECE_H
#define RP_COMPARE_PIECE_H

#include "postgres.h"

#include "access/genam.h"
#include "access/relscan.h"
#include "executor/tuptable.h"
#include "nodes/bitmapset.h"
#include "utils/relcache.h"
#include "utils/snapshot.h"

#include "p2p_compare.h"

/* A piece of a table that is open for reading: the rows with after < key <= upto. */
typedef struct RpPiece
{
	Relation rel;
	Relation index;        /* the index of the table's key */
	Bitmapset *key;        /* attribute numbers of the key columns */
	Oid role;              /* the role under which encoded keys are decoded */
	TupleTableSlot *after; /* exclusive lower bound; NULL if there is none */
	TupleTableSlot *upto;  /* inclusive upper bound; NULL if there is none */
} RpPiece;

/*
 * Compute a hash of everything that determines the sort order of the table's key, and store it in
 * `order`. Nodes with equal hashes sort the keys alike. Returns false if the table has no key, or
 * if another server might sort the keys differently anyway.
 */
bool rp_piece_order(Relation rel, uint8 order[P2P_SHORT_HASH_SIZE]);
/*
 * Open the key interval `piece` of a table for reading, in CurrentMemoryContext. Returns NULL if
 * this node sorts the keys in a different order than piece->order describes.
 */
RpPiece *rp_piece_open(Relation rel, const P2pPiece *piece);
/* Close the index and free the bounds of a piece from rp_piece_open(). */
void rp_piece_close(RpPiece *piece);
/* Set the inclusive upper bound of a piece to a key from rp_piece_border(). */
void rp_piece_end(RpPiece *piece, const bytea *border);
/* Begin a scan of the rows of a piece, in key order. */
IndexScanDesc rp_piece_scan(const RpPiece *piece, Snapshot snapshot);
/*
 * Return whether the key of an encoded row lies within the bounds of a piece. `body` is a result of
 * rp_rowbody_encode().
 */
bool rp_piece_has_body(const RpPiece *piece, bytea *body);
/* Encode the key of a row, for use as the bound of a piece. Returns NULL if the key is too long. */
bytea *rp_piece_border(const RpPiece *piece, TupleTableSlot *row);

#endif /* RP_COMPARE_PIECE_H */
