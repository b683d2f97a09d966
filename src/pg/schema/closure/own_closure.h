/*
 * own_closure.h
 *	  Closes tables for one transaction of this node, and opens them when it ends.
 *
 * Deadlines are monotonic times. A function that returns false has reached its deadline.
 */
#ifndef RP_SCHEMA_CLOSURE_OWN_CLOSURE_H
#define RP_SCHEMA_CLOSURE_OWN_CLOSURE_H

#include "postgres.h"

#include "access/xact.h"

#include "node/subjects/closure_state.h"

/*
 * Close tables (OIDs) until the end of the transaction, unless they are closed in this way already.
 * A table includes its descendants, so name it before them. InvalidOid stands for all tables. The
 * transaction must be in the turn, or its node must lead. This does not wait for other members.
 */
bool rp_own_closure_add(RpNode *node, const List *tables, RpClosureKind kind, int64 deadline_us);
/* Return whether this transaction has begun to close tables. */
bool rp_own_closure_is_taken(void);
/* Return whether it has taken over tables that were kept closed for it. */
bool rp_own_closure_is_retry(void);
/* Choose whether the tables stay closed for RP_CLOSURE_KEPT_US if the transaction fails. */
void rp_own_closure_keep(bool keeps);

#define RP_CLOSURE_KEPT_US (10 * USECS_PER_SEC)

/* Return whether the node keeps tables closed for the next attempt of a transaction. */
bool rp_own_closure_is_kept(RpNode *node);

/* Before a commit: let it open the tables. This writes to our own tables. */
void rp_own_closure_before_commit(void);
/* Transaction callbacks: give the closure up. */
void rp_own_closure_xact_event(XactEvent event);
void rp_own_closure_subxact_event(SubXactEvent event, SubTransactionId subtransaction);

/* In the gossip worker, outside of a transaction: close or open tables, if that is due. */
void rp_own_closure_step(RpNode *node);

#endif /* RP_SCHEMA_CLOSURE_OWN_CLOSURE_H */
