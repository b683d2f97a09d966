/*
 * setval.h
 *	  Keeps setval() within the values reserved for this node.
 */
#ifndef RP_SEQUENCES_SETVAL_H
#define RP_SEQUENCES_SETVAL_H

#include "postgres.h"

#include "nodes/nodes.h"

/*
 * Replace each call of setval() in a query or expression with set_sequence(), which moves the
 * sequence to a value reserved for this node. The tree is modified in place.
 */
void rp_sequences_replace_setval(Node *expression);

/*
 * Return whether this is an SQL function that may call setval(). The planner must not inline it,
 * because rp_sequences_replace_setval() would not see that call. Called from needs_fmgr_hook.
 */
bool rp_sequences_forbid_inlining(Oid function);

/* Raise an ERROR if this function, which is about to run, is a setval() that was not replaced. */
void rp_setval_refuse(Oid function);

/* What a user's call of setval() becomes. */
typedef struct RpSetval
{
	int64 next; /* with is_called: the arguments for setval() on this node */
	bool is_called;
	bool raises; /* the other nodes must skip the values up to `used` */
	int64 used;
} RpSetval;

/*
 * Adjust the arguments of a user's setval(), so that the next value belongs to this node. This
 * locks the sequence, but does not change it.
 */
RpSetval rp_setval_adjust(Oid relation, int64 value, bool is_called);

#endif /* RP_SEQUENCES_SETVAL_H */
