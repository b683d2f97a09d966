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

typedef enum P2pOp
{
	P2P_OP_INSERT = 1,
	P2P_OP_UPDATE,
	P2P_OP_DELETE
} P2pOp;

/* The present state of the key on this node. Versions may be ancient (all zero). */
typedef struct P2pKeyState
{
	bool row_exists;
	P2pVersion row; /* if row_exists */
	/* greatest delete of the key or truncate of its table; ancient if none */
	P2pVersion tombstone;
} P2pKeyState;

typedef enum P2pAction
{
	P2P_KEEP,           /* change nothing */
	P2P_INSERT_ROW,     /* there is no row: insert the incoming one */
	P2P_UPDATE_ROW,     /* overwrite the row with the incoming one */
	P2P_DELETE_ROW,     /* remove the row */
	P2P_REMEMBER_DELETE /* there is no row: only remember the delete */
} P2pAction;

/* The names are those of PostgreSQL 18 (its conflict.c). */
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

typedef struct P2pDecision
{
	P2pAction action;
	P2pConflict conflict; /* P2P_NO_CONFLICT unless the two versions are concurrent */
	bool incoming_wins;
	/* The incoming version is a delete that must be remembered as the tombstone of the key. */
	bool remember;
} P2pDecision;

/*
 * Decide what a change does to the key. incoming: the version of its transaction. deps: what its
 * origin had applied when it committed.
 *
 * It is a conflict if the present version is of another origin and not in the past of the incoming
 * one, that is, if its seq is beyond deps. Ancient versions are in the past of every version.
 * Within one transaction, the later operation wins.
 */
P2pDecision p2p_resolve(P2pOp op, const P2pVersion *incoming, const P2pVector *deps,
						const P2pKeyState *here);

/* Is transaction `dot` in the past of transaction `of`, which has these deps, or the same one? */
bool p2p_in_past(const P2pDot *dot, const P2pDot *of, const P2pVector *deps);

/* Return the conflict of an operation with a concurrent row, or else with a concurrent delete. */
P2pConflict p2p_conflict_of(P2pOp op, bool against_row);

/* Return the name of a conflict, such as "insert_exists"; static memory. */
const char *p2p_conflict_name(P2pConflict conflict);

#endif /* P2P_RESOLVE_H */
