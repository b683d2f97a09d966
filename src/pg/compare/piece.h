/*
 * piece.h
 *	  A piece of a table: the rows whose keys lie between two others.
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
	Oid role;              /* as which keys are decoded */
	TupleTableSlot *after; /* NULL: no limit */
	TupleTableSlot *upto;
} RpPiece;

/*
 * Hash what determines the order of the table's key. Returns false if there is no order that can be
 * the same on another server.
 */
bool rp_piece_order(Relation rel, uint8 order[P2P_SHORT_HASH_SIZE]);
/*
 * Begin to read a piece, in CurrentMemoryContext. NULL: the order here is not the one that it
 * assumes.
 */
RpPiece *rp_piece_open(Relation rel, const P2pPiece *piece);
void rp_piece_close(RpPiece *piece);
/* End it after the key of rp_piece_border(). */
void rp_piece_end(RpPiece *piece, const bytea *border);
/* Scan its rows, in the order of their keys. */
IndexScanDesc rp_piece_scan(const RpPiece *piece, Snapshot snapshot);
/* Does a row of rp_rowbody_encode() belong to it? */
bool rp_piece_has_body(const RpPiece *piece, bytea *body);
/* Encode the key of a row, so that it can limit a piece. NULL: it is too long for that. */
bytea *rp_piece_border(const RpPiece *piece, TupleTableSlot *row);

#endif /* RP_COMPARE_PIECE_H */
