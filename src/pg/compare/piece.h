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

/* A piece that is being read. */
typedef struct RpPiece
{
	Relation rel;
	Relation index; /* of the key */
	Bitmapset *key;
	Oid role;              /* the role that decodes keys */
	TupleTableSlot *after; /* NULL: no limit */
	TupleTableSlot *upto;
} RpPiece;

/*
 * Hash what determines the order of the table's key. Returns false if there is no order that can be
 * the same on another server.
 */
bool rp_piece_order(Relation rel, uint8 order[P2P_SHORT_HASH_SIZE]);
/*
 * Begin to read a piece, in CurrentMemoryContext. Returns NULL if the local key order differs from
 * the order that the piece assumes.
 */
RpPiece *rp_piece_open(Relation rel, const P2pPiece *piece);
void rp_piece_close(RpPiece *piece);
/* Set the inclusive upper bound of a piece to a key from rp_piece_border(). */
void rp_piece_end(RpPiece *piece, const bytea *border);
/* Begin a scan of the rows of a piece, in key order. */
IndexScanDesc rp_piece_scan(const RpPiece *piece, Snapshot snapshot);
/* Return whether a row that rp_rowbody_encode() has encoded belongs to the piece. */
bool rp_piece_has_body(const RpPiece *piece, bytea *body);
/* Encode the key of a row, for use as the bound of a piece. Returns NULL if the key is too long. */
bytea *rp_piece_border(const RpPiece *piece, TupleTableSlot *row);

#endif /* RP_COMPARE_PIECE_H */
