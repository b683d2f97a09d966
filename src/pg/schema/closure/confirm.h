/*
 * confirm.h
 *	  Confirms the closures of other nodes, and refuses later commits of clients.
 */
#ifndef RP_SCHEMA_CLOSURE_CONFIRM_H
#define RP_SCHEMA_CLOSURE_CONFIRM_H

#include "postgres.h"

#include "access/xact.h"
#include "executor/tuptable.h"

#include "node/shmem.h"

/* In apply: carry out a row of replp2p.sent_closures that the member in slot `sender` has sent. */
void rp_closure_receive(RpNode *node, int sender, TupleTableSlot *row);
/*
 * In apply, between transactions: keep the gate running, and confirm what it has locked. Returns
 * the monotonic time of the next call, or 0 if no table is closed.
 */
int64 rp_closures_upkeep(RpNode *node);

/* Transaction callback: ERROR (serialization_failure) if a client has written a closed table. */
void rp_closures_xact_event(XactEvent event);

#endif /* RP_SCHEMA_CLOSURE_CONFIRM_H */
