/*
 * piece.c
 *	  A piece of a table: the rows whose keys lie between two bounds.
 *
 * Comparing a large table in one snapshot would keep VACUUM from removing dead rows for hours. So
 * it is divided by its key, and each piece is read through the index, in a snapshot of its own
 * (differences.c).
 *
 * Both nodes must agree to which piece a key belongs. Otherwise a row would be missing in a piece,
 * and count as a difference. So a piece says which order it assumes: the columns of the index,
 * their types, and for strings the collation with its version. The server uses the same information
 * to decide whether an index is still valid after an update of the operating system. A table is not
 * divided if
 *
 *	  - the other node has another order. It says so, and both compare the table as a whole;
 *	  - the order depends on a type, an operator class or a collation that may sort differently on
 *		another server.
 */
#include "postgres.h"

#include "access/genam.h"
#include "access/htup_details.h"
#include "access/nbtree.h"
#include "access/transam.h"
#include "catalog/pg_am.h"
#include "utils/builtins.h"
#include "utils/lsyscache.h"
#include "utils/memutils.h"
#include "utils/rel.h"
#include "utils/snapmgr.h"

#include "p2p_crypto.h"

#include "compare/piece.h"
#include "query/catalog.h"
#include "query/collation.h"
#include "rows/row_body.h"
#include "server/compat_indexes.h"
#include "tables/replica_identity.h"

/* Can an index be used in every snapshot that is taken now? */
static bool
index_is_complete(Relation index)
{
	return index->rd_rel->relam == BTREE_AM_OID && index->rd_index->indisvalid &&
		   (!index->rd_index->indcheckxmin ||
			TransactionIdPrecedes(HeapTupleHeaderGetXmin(index->rd_indextuple->t_data),
								  TransactionXmin));
}

/* Describe the order of an index; NULL: it may be different on another server. */
static char *
index_order(Relation rel, Relation index)
{
	StringInfoData order;

	if (!index_is_complete(index))
		return NULL;
	initStringInfo(&order);
	for (int k = 0; k < IndexRelationGetNumberOfKeyAttributes(index); k++)
	{
		AttrNumber attnum = index->rd_index->indkey.values[k];
		Form_pg_attribute att =
			attnum > 0 ? TupleDescAttr(RelationGetDescr(rel), attnum - 1) : NULL;
		const char *collation = rp_collation_order(index->rd_indcollation[k]);

		if (att == NULL || collation == NULL || index->rd_opfamily[k] >= FirstNormalObjectId ||
			index->rd_indoption[k] != 0 || !rp_type_is_portable(att->atttypid))
			return NULL;
		appendStringInfo(&order, "%s %u %u %s, ", quote_identifier(NameStr(att->attname)),
						 att->atttypid, index->rd_opfamily[k], collation);
	}
	return order.data;
}

bool
rp_piece_order(Relation rel, uint8 order[P2P_SHORT_HASH_SIZE])
{
	static const uint8 no_key[P2P_SHORT_HASH_SIZE];
	Oid index_oid = rp_relation_key_index(rel);
	Relation index;
	char *text;

	if (!OidIsValid(index_oid))
		return false;
	index = index_open(index_oid, AccessShareLock);
	text = index_order(rel, index);
	index_close(index, AccessShareLock);
	if (text == NULL)
		return false;
	p2p_short_hash(no_key, text, strlen(text), order);
	return true;
}

/*
 * Decode a key that limits a piece. ERROR if it is incomplete: comparing a NULL would read invalid
 * memory.
 */
static TupleTableSlot *
border_read(const RpPiece *piece, const uint8 *bytes, uint32 length)
{
	TupleTableSlot *slot;
	bytea *body;

	if (bytes == NULL)
		return NULL;
	slot = MakeSingleTupleTableSlot(RelationGetDescr(piece->rel), &TTSOpsVirtual);
	body = palloc(VARHDRSZ + length);
	SET_VARSIZE(body, VARHDRSZ + length);
	memcpy(VARDATA(body), bytes, length);
	rp_rowbody_key_decode(RelationGetDescr(piece->rel), piece->role, piece->key, body, slot);
	for (int column = -1; (column = bms_next_member(piece->key, column)) >= 0;)
	{
		if (slot->tts_isnull[column - 1])
			ereport(ERROR, errcode(ERRCODE_PROTOCOL_VIOLATION),
					errmsg("a request to compare table \"%s\" names an incomplete key",
						   RelationGetRelationName(piece->rel)),
					errhint("No node sends such a request. The node that sent it may be hostile."));
	}
	return slot;
}

RpPiece *
rp_piece_open(Relation rel, const P2pPiece *piece)
{
	uint8 order[P2P_SHORT_HASH_SIZE];
	RpPiece *opened;

	if (!rp_piece_order(rel, order) || memcmp(order, piece->order, sizeof(order)) != 0)
		return NULL;
	opened = palloc0_object(RpPiece);
	opened->rel = rel;
	opened->index = index_open(rp_relation_key_index(rel), AccessShareLock);
	opened->key = rp_relation_key(rel);
	opened->role = rel->rd_rel->relowner;
	opened->after = border_read(opened, piece->after, piece->after_length);
	opened->upto = border_read(opened, piece->upto, piece->upto_length);
	return opened;
}

void
rp_piece_close(RpPiece *piece)
{
	if (piece->after != NULL)
		ExecDropSingleTupleTableSlot(piece->after);
	if (piece->upto != NULL)
		ExecDropSingleTupleTableSlot(piece->upto);
	index_close(piece->index, AccessShareLock);
}

void
rp_piece_end(RpPiece *piece, const bytea *border)
{
	if (piece->upto != NULL)
		ExecDropSingleTupleTableSlot(piece->upto);
	piece->upto = border_read(piece, (const uint8 *) VARDATA(border), VARSIZE(border) - VARHDRSZ);
}

/*
 * Return the condition that the key is on one side of a border. A key of several columns is
 * compared like a row in SQL: ROW(a, b) > ROW(1, 2).
 */
static ScanKeyData
condition(const RpPiece *piece, TupleTableSlot *border, StrategyNumber side)
{
	Relation index = piece->index;
	int n = IndexRelationGetNumberOfKeyAttributes(index);
	ScanKeyData *columns = palloc0_array(ScanKeyData, n);
	ScanKeyData row = {.sk_flags = SK_ROW_HEADER, .sk_attno = 1, .sk_strategy = side};

	for (int k = 0; k < n; k++)
	{
		int column = index->rd_index->indkey.values[k] - 1;
		Oid type = index->rd_opcintype[k];
		Oid function =
			n > 1 ? index_getprocid(index, k + 1, BTORDER_PROC)
				  : get_opcode(get_opfamily_member(index->rd_opfamily[k], type, type, side));

		ScanKeyEntryInitialize(&columns[k], n > 1 ? SK_ROW_MEMBER : 0, k + 1, side, InvalidOid,
							   index->rd_indcollation[k], function, border->tts_values[column]);
	}
	if (n == 1)
		return columns[0];
	columns[n - 1].sk_flags |= SK_ROW_END;
	row.sk_argument = PointerGetDatum(columns);
	return row;
}

IndexScanDesc
rp_piece_scan(const RpPiece *piece, Snapshot snapshot)
{
	ScanKeyData conditions[2];
	int n = 0;
	IndexScanDesc scan;

	if (piece->after != NULL)
		conditions[n++] = condition(piece, piece->after, BTGreaterStrategyNumber);
	if (piece->upto != NULL)
		conditions[n++] = condition(piece, piece->upto, BTLessEqualStrategyNumber);
	scan = rp_index_scan_begin(piece->rel, piece->index, snapshot, n);
	index_rescan(scan, conditions, n, NULL, 0);
	return scan;
}

/* Compare two keys; return < 0, 0 or > 0. */
static int
keys_compare(const RpPiece *piece, TupleTableSlot *a, TupleTableSlot *b)
{
	int order = 0;

	for (int k = 0; k < IndexRelationGetNumberOfKeyAttributes(piece->index) && order == 0; k++)
	{
		int column = piece->index->rd_index->indkey.values[k] - 1;

		order =
			DatumGetInt32(FunctionCall2Coll(index_getprocinfo(piece->index, k + 1, BTORDER_PROC),
											piece->index->rd_indcollation[k], a->tts_values[column],
											b->tts_values[column]));
	}
	return order;
}

bool
rp_piece_has_body(const RpPiece *piece, bytea *body)
{
	TupleTableSlot *row = MakeSingleTupleTableSlot(RelationGetDescr(piece->rel), &TTSOpsVirtual);
	bool has_null = false;
	bool has;

	rp_rowbody_key_decode(RelationGetDescr(piece->rel), piece->role, piece->key, body, row);
	for (int column = -1; (column = bms_next_member(piece->key, column)) >= 0;)
		has_null |= row->tts_isnull[column - 1];
	/* an incomplete key cannot be compared, and counts as the least one */
	has = has_null ? piece->after == NULL
				   : (piece->after == NULL || keys_compare(piece, row, piece->after) > 0) &&
						 (piece->upto == NULL || keys_compare(piece, row, piece->upto) <= 0);
	ExecDropSingleTupleTableSlot(row);
	return has;
}

bytea *
rp_piece_border(const RpPiece *piece, TupleTableSlot *row)
{
	bytea *border = rp_rowbody_key_encode(piece->rel, piece->key, row);

	return VARSIZE(border) - VARHDRSZ <= P2P_COMPARE_MAX_BORDER ? border : NULL;
}
