/*
 * p2p_resolve.c
 *	  The winner rule for one key.
 *
 * A key has one present version: that of its row or, if there is no row, that of the delete or
 * truncate that removed it. An incoming change brings another version, and the greater of the two
 * stays. That is the whole rule. It computes a maximum, so the order of arrival, repetition and the
 * route of a change do not matter.
 *
 *						there is a row	there is none
 *	  insert, update	UPDATE_ROW		INSERT_ROW			if it wins
 *	  delete			DELETE_ROW		REMEMBER_DELETE		if it wins
 *	  any				KEEP			KEEP				if it loses
 *
 * A delete that wins is remembered as the tombstone of the key in both cases. A delete that loses
 * is not remembered: the greater version that beat it also beats everything that the delete would
 * beat.
 *
 * Winning and conflicting are separate questions. The order of versions decides which version wins.
 * The deps say whether the incoming transaction had seen the present version. A conflict is
 * reported only if it had not, and the two versions have different origins. Delivery is causal, so
 * the present version never has the incoming one in its past.
 *
 * An update that finds neither a row nor a tombstone is stored as a full row. Skipping it would
 * make the nodes diverge. It is not reported, because there is no version here that could be
 * concurrent with it. So this file never returns P2P_UPDATE_MISSING. The value exists because the
 * list of conflicts is the server's, and its numbers and names are stored. A caller that wants to
 * count such updates recognizes them by P2P_OP_UPDATE and P2P_INSERT_ROW with an ancient tombstone.
 * They occur when the row was removed while replication was off, or while the table was not
 * replicated.
 *
 * Called by the apply worker once for each change and key. It holds the lock of the row that it
 * found. If it found none, a local delete that capture has not decoded yet may be the reason.
 * pg/apply/write/key.c describes how the worker handles this case.
 */
#include "p2p_resolve.h"

/* The present version of the key, with which the incoming one is compared. */
typedef struct Existing
{
	const P2pVersion *version;
	bool is_row; /* else a tombstone, or nothing (ancient) */
} Existing;

static Existing find_existing(const P2pKeyState *here);
static bool wins_over(const P2pVersion *incoming, const P2pVersion *existing);
static P2pAction choose_action(P2pOp op, bool row_exists);

/* Decide what an incoming change does to the key. */
P2pDecision
p2p_resolve(P2pOp op, const P2pVersion *incoming, const P2pVector *deps, const P2pKeyState *here)
{
	Existing existing = find_existing(here);
	P2pDecision decision = {.action = P2P_KEEP, .conflict = P2P_NO_CONFLICT};

	decision.incoming_wins = wins_over(incoming, existing.version);
	if (decision.incoming_wins)
	{
		decision.action = choose_action(op, here->row_exists);
		decision.remember = (op == P2P_OP_DELETE);
	}

	if (!p2p_origin_equal(&existing.version->dot.origin, &incoming->dot.origin) &&
		!p2p_in_past(&existing.version->dot, &incoming->dot, deps))
		decision.conflict = p2p_conflict_of(op, existing.is_row);
	return decision;
}

P2pDecision
p2p_resolve_against_void(P2pOp op)
{
	return (P2pDecision) {choose_action(op, true), p2p_conflict_of(op, true), true,
						  op == P2P_OP_DELETE};
}

/*
 * Return the present version of the key: the greater of row and tombstone. If they are equal, one
 * transaction has deleted the row and inserted it again, and the row is the later operation.
 *
 * An ancient row is the present version even if there is a tombstone. The version of the row was
 * greater than that of the tombstone, but it became stable and was dropped earlier. (If the
 * tombstone counted, an update that had seen this row, but not the delete, would be reported as a
 * conflict.) No other row should have a version below its tombstone; if there is one, the tombstone
 * counts.
 */
static Existing
find_existing(const P2pKeyState *here)
{
	if (here->row_exists && (p2p_version_is_ancient(&here->row) ||
							 p2p_version_compare(&here->row, &here->tombstone) >= 0))
		return (Existing) {.version = &here->row, .is_row = true};
	return (Existing) {.version = &here->tombstone, .is_row = false};
}

/* Is incoming the greater version, or a later operation of the same transaction? */
static bool
wins_over(const P2pVersion *incoming, const P2pVersion *existing)
{
	return p2p_version_compare(incoming, existing) >= 0;
}

/* Return the action for an operation that wins. */
static P2pAction
choose_action(P2pOp op, bool row_exists)
{
	switch (op)
	{
		case P2P_OP_INSERT:
		case P2P_OP_UPDATE:
			return row_exists ? P2P_UPDATE_ROW : P2P_INSERT_ROW;
		case P2P_OP_DELETE:
			return row_exists ? P2P_DELETE_ROW : P2P_REMEMBER_DELETE;
	}
	return P2P_KEEP;
}

/* Return the kind of conflict between op and a concurrent row or delete. */
P2pConflict
p2p_conflict_of(P2pOp op, bool against_row)
{
	switch (op)
	{
		case P2P_OP_INSERT:
			return against_row ? P2P_INSERT_EXISTS : P2P_INSERT_DELETED;
		case P2P_OP_UPDATE:
			return against_row ? P2P_UPDATE_ORIGIN_DIFFERS : P2P_UPDATE_DELETED;
		case P2P_OP_DELETE:
			return against_row ? P2P_DELETE_ORIGIN_DIFFERS : P2P_DELETE_MISSING;
	}
	return P2P_NO_CONFLICT;
}

/*
 * Is transaction `dot` in the past of transaction `of`, or the same one? All earlier transactions
 * of the same origin are, whether or not deps names them. The dot of an ancient version has seq 0.
 */
bool
p2p_in_past(const P2pDot *dot, const P2pDot *of, const P2pVector *deps)
{
	if (dot->seq == 0)
		return true;
	if (p2p_origin_equal(&dot->origin, &of->origin))
		return dot->seq <= of->seq;
	return dot->seq <= p2p_vector_get(deps, &dot->origin);
}

/* Return the name of a conflict as PostgreSQL spells it. */
const char *
p2p_conflict_name(P2pConflict conflict)
{
	switch (conflict)
	{
		case P2P_NO_CONFLICT:
			return "none";
		case P2P_INSERT_EXISTS:
			return "insert_exists";
		case P2P_INSERT_DELETED:
			return "insert_deleted";
		case P2P_UPDATE_ORIGIN_DIFFERS:
			return "update_origin_differs";
		case P2P_UPDATE_DELETED:
			return "update_deleted";
		case P2P_UPDATE_MISSING:
			return "update_missing";
		case P2P_DELETE_ORIGIN_DIFFERS:
			return "delete_origin_differs";
		case P2P_DELETE_MISSING:
			return "delete_missing";
		case P2P_UPDATE_EXISTS:
			return "update_exists";
		case P2P_MULTIPLE_UNIQUE_CONFLICTS:
			return "multiple_unique_conflicts";
	}
	return "unknown";
}
