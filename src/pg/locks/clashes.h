/*
 * clashes.h
 *	  Finds the advisory locks that both sides of a cut have granted.
 *
 * The caller of the first two functions has called rp_lock_rules_begin().
 */
#ifndef RP_LOCKS_CLASHES_H
#define RP_LOCKS_CLASHES_H

#include "postgres.h"

#include "nodes/pg_list.h"

#include "node/subjects/lock_state.h"

/* In gossip, once a second: tell members about the locks that they may not have granted. */
void rp_clashes_compare(RpLocks *locks, const P2pLockServer *server, const List *holders);
/* Take in a HOLD or a CLASH. */
void rp_clash_hear(RpLocks *locks, const P2pLockServer *server, int slot,
				   const P2pLockMessage *message);

/* Return the locks that have two holders now: RpClash *. */
List *rp_clashes_list(RpNode *node);

#endif /* RP_LOCKS_CLASHES_H */
