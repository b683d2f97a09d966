/*
 * own_closure.h
 *	  Closes tables for the transactions of this node, and opens them when these end.
 *
 * Deadlines are monotonic times. A function that returns false has reached its deadline. Only
 * rp_own_closure_missing() and rp_own_closure_before_commit() take the transaction's snapshot.
 */
#ifndef RP_SCHEMA_CLOSURE_OWN_CLOSURE_H
#define RP_SCHEMA_CLOSURE_OWN_CLOSURE_H

#include "postgres.h"

#include "access/xact.h"

#include "schema/closure/closures.h"

/*
 * Close tables (OIDs) until the end of the transaction, unless it has closed them in this way. The
 * rollback of a subtransaction opens what that has closed. This does not wait for other members.
 * The caller sets only the fields `kind` and `truncates` of the label.
 */
bool rp_own_closure_add(RpNode *node, const List *tables, RpClosureLabel label, int64 deadline_us);
/*
 * The same for a migration, which must be in the turn unless its node leads. A table includes its
 * descendants, and InvalidOid stands for all tables.
 */
bool rp_own_closure_add_roots(RpNode *node, const List *roots, RpClosureKind kind,
							  int64 deadline_us);
/* Return whether the transaction can close tables outside of the turn. */
bool rp_own_closure_needs_no_turn(RpNode *node);

/* Return those of the closures on which this transaction relies, and that have one of the tables.
 */
List *rp_own_closures(const List *closures, const List *tables);
/* Return those of the tables that it has not closed in this way, or in a stronger one. */
List *rp_own_closure_lacks(const List *closures, const List *tables, RpClosureKind kind);
/* Return the slots of the members whose rows can still arrive for tables that it has closed. */
List *rp_own_closure_missing(RpNode *node, const List *tables);
/* Return the owner of its closures, or 0 if it has not begun to close tables. */
uint64 rp_own_closure_owner(void);
/* Return whether a member has been silent since then, so that precautions may have lapsed there. */
bool rp_own_closure_missed(RpNode *node, int slot);

/* Return whether it has taken over tables that were kept closed for it. */
bool rp_own_closure_is_retry(void);
/* Choose whether the tables stay closed for RP_CLOSURE_KEPT_US if the transaction fails. */
void rp_own_closure_keep(bool keeps);

#define RP_CLOSURE_KEPT_US (10 * USECS_PER_SEC)

/* Return the closures that the node keeps for the next attempt of a transaction. */
List *rp_kept_closures(RpNode *node);

/* Before a commit: let a migration open its tables. This writes to our own tables. */
void rp_own_closure_before_commit(void);
void rp_own_closure_xact_event(XactEvent event);

#endif /* RP_SCHEMA_CLOSURE_OWN_CLOSURE_H */
