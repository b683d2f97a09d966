/*
 * p2p_resolve.h
 *	  The winner rule for one key: what an incoming change does to the present row or tombstone.
 *
 * The greater version wins, so the result does not depend on the order of arrival, on repetition or
 * on the route. There is no I/O and no lock here: the caller has looked everything up.
 */
#ifndef P2P_RESOLVE_H
#define P2P_RESOLVE_H

#include "p2p_stamp.h"
#include "p2p_vector.h"

/* The operation that a change performs on a key. */
typedef enum P2pOp
{
	P2P_OP_INSERT = 1,
	P2P_OP_UPDATE,
	P2P_OP_DELETE
} P2pOp;

/*
 * The present state of one key on this node. A version may be ancient, that is, all zeros and older
 * than every other version.
 */
typedef struct P2pKeyState
{
	bool row_exists;
	P2pVersion row; /* version of the row, if row_exists */
	/* version of the greatest delete of the key or truncate of its table; ancient if none */
	P2pVersion tombstone;
} P2pKeyState;

/* What apply must do to the local row for an incoming change. */
typedef enum P2pAction
{
	P2P_KEEP,           /* change nothing */
	P2P_INSERT_ROW,     /* there is no row: insert the incoming one */
	P2P_UPDATE_ROW,     /* overwrite the row with the incoming one */
	P2P_DELETE_ROW,     /* remove the row */
	P2P_REMEMBER_DELETE /* there is no row: only remember the delete */
} P2pAction;

/* The kinds of conflicts. The names are those in PostgreSQL's conflict.c in version 18. */
typedef enum P2pConflict
{
	P2P_NO_CONFLICT = 0,
	P2P_INSERT_EXISTS,
	P2P_INSERT_DELETED, /* an insert and a concurrent delete, whichever won */
	P2P_UPDATE_ORIGIN_DIFFERS,
	P2P_UPDATE_DELETED,
	P2P_UPDATE_MISSING, /* never returned by p2p_resolve, see p2p_resolve.c */
	P2P_DELETE_ORIGIN_DIFFERS,
	P2P_DELETE_MISSING, /* deleted on both sides */
	/* Conflicts in a second unique key (p2p_unique.h). p2p_resolve never returns them. */
	P2P_UPDATE_EXISTS,
	P2P_MULTIPLE_UNIQUE_CONFLICTS
} P2pConflict;

/* The result of p2p_resolve(). */
typedef struct P2pDecision
{
	P2pAction action;
	P2pConflict conflict; /* P2P_NO_CONFLICT unless the two versions are concurrent */
	bool incoming_wins;
	/* The incoming version is a delete that must be remembered as the tombstone of the key. */
	bool remember;
} P2pDecision;

/*
 * Decide what an incoming change does to one key, and whether it is a conflict. incoming is the
 * version of the change's transaction, and deps are the deps of that transaction. here is the
 * present state of the key. The greater version wins. Within one transaction, the later operation
 * wins.
 *
 * The change is a conflict if the present version is of another origin and the incoming transaction
 * had not seen it, that is, if its seq is beyond deps. An ancient (all-zero) version counts as seen
 * by every transaction.
 */
P2pDecision p2p_resolve(P2pOp op, const P2pVersion *incoming, const P2pVector *deps,
						const P2pKeyState *here);

/*
 * Return the decision for an operation without a shape that meets a row with a greater version, but
 * is the decider of its key (p2p_statements.h).
 */
P2pDecision p2p_resolve_against_void(P2pOp op);

/*
 * Return whether transaction `of` had seen transaction `dot`, or is the same transaction. deps are
 * the deps of `of`.
 */
bool p2p_in_past(const P2pDot *dot, const P2pDot *of, const P2pVector *deps);

/*
 * Return the kind of conflict between the operation op and a concurrent version. against_row is
 * true if the concurrent version is a row, and false if it is a delete.
 */
P2pConflict p2p_conflict_of(P2pOp op, bool against_row);

/* Return the name of a kind of conflict, such as "insert_exists", as a static string. */
const char *p2p_conflict_name(P2pConflict conflict);

#endif /* P2P_RESOLVE_H */
