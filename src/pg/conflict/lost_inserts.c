/*
 * lost_inserts.c
 *	  Decides whether an insert that has lost a conflict is lost work.
 *
 * Two nodes number a row by max(id) + 1. Both clients get their commit confirmed, and only the
 * later row stays. One server would have refused one of them. But nobody has lost anything if
 *
 *	  - the insert has ON CONFLICT, so its client has expected that the key may exist;
 *	  - the other insert has an equal row, as when a client repeats an insert on another node; or
 *	  - the table's owner has chosen another handler than the default.
 *
 * Only a node to which the loser arrives last asks this. The origin of the winner is such a node,
 * and health() tells the others.
 *
 * Called by history.c.
 */
#include "postgres.h"

#include "executor/executor.h"
#include "utils/datum.h"

#include "conflict/lost_inserts.h"
#include "rows/key_hash.h"
#include "support/attempt.h"
#include "versions/logged_row.h"
#include "versions/recall.h"

/* The argument of inserted_compare(). */
typedef struct Comparison
{
	const RpOpenRelation *open;
	RpLoggedRow inserted;
	bool is_equal;
} Comparison;

/* Return whether a row has all values of the incoming one. */
static bool
is_like_incoming(const RpOpenRelation *open, TupleTableSlot *row)
{
	const TupleTableSlot *incoming = open->incoming;

	slot_getallattrs(row);
	for (int a = 0; a < open->map->natts; a++)
	{
		const FormData_pg_attribute *att = TupleDescAttr(open->map->desc, a);

		if (open->given[a] &&
			(row->tts_isnull[a] != incoming->tts_isnull[a] ||
			 (!row->tts_isnull[a] && !datum_image_eq(row->tts_values[a], incoming->tts_values[a],
													 att->attbyval, att->attlen))))
			return false;
	}
	return true;
}

/* Callback of rp_attempt_catch_lasting(). */
static void
inserted_compare(void *arg)
{
	Comparison *comparison = arg;
	TupleTableSlot *row = MakeSingleTupleTableSlot(comparison->open->map->desc, &TTSOpsVirtual);

	comparison->is_equal =
		rp_logged_row_read(&comparison->inserted, row) && is_like_incoming(comparison->open, row);
	ExecDropSingleTupleTableSlot(row);
}

bool
rp_insert_is_lost(const RpApplyTransaction *txn, RpOpenRelation *open, TupleTableSlot *kept)
{
	RpRecallKey key = {open->map->relid};
	const P2pKeyVersion *winner;
	Comparison comparison;
	P2pKeySet set;

	if (!open->map->by_statement || txn->insert_kind != P2P_INSERT_FAILS ||
		is_like_incoming(open, kept))
		return false;
	/* the row that stays can have been updated since its insert */
	key.hash = rp_key_hash(open->map, kept);
	set = rp_recall(txn, &key, &txn->slot_version);
	winner = set.count > 0 ? p2p_keyset_decider(&set) : NULL;
	if (winner == NULL || winner->op != P2P_OP_INSERT ||
		winner == rp_recalled_find(&set, &txn->slot_version))
		return true;
	comparison = (Comparison) {open,
							   {((const RpRecalled *) winner->payload)->version, winner->step,
								key.relid, key.hash, kept}};
	return !rp_attempt_catch_lasting(inserted_compare, &comparison) || !comparison.is_equal;
}
