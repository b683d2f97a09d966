/*
 * closed_tables.h
 *	  The messages that change the list of closed tables.
 *
 * All functions need a transaction.
 */
#ifndef RP_SCHEMA_CLOSURE_CLOSED_TABLES_H
#define RP_SCHEMA_CLOSURE_CLOSED_TABLES_H

#include "postgres.h"

#include "executor/tuptable.h"

#include "schema/closure/closures.h"

/* Close tables (OIDs) for this node. The caller holds RP_LOCK_CLOSURES. */
void rp_closed_tables_add(RpNode *node, const RpClosureLabel *label, const List *tables);
/* End a closure of this node on the other nodes, when this transaction commits. */
void rp_closed_tables_release(const RpClosure *closure);
/* Remove a closure from this node's list, and all others without a label if it has none. */
void rp_closed_tables_forget(const RpClosure *closure);
/* Tell the other nodes what waits here: char *, from waits.c. */
void rp_closed_tables_report(const List *waits);
/* Return the slots of all other members whose rows can still arrive for any table, as OIDs. */
List *rp_other_writers(RpNode *node);

/* Carry out a row of replp2p.sent_closures that the member in slot `sender` has sent. */
void rp_closed_tables_receive(RpNode *node, int sender, TupleTableSlot *row);
/* Confirm a closure. The caller holds RP_LOCK_CLOSURES, and has locked the tables against writes.
 */
void rp_closed_tables_confirm(RpNode *node, const RpClosure *closure);
/* In apply: answer the members that have opened a closure before this node could confirm it. */
void rp_closed_tables_confirm_late(RpNode *node);
/* Open the tables of former members of which nothing can arrive. Return whether there were any. */
bool rp_closed_tables_abandon(RpNode *node);
/* End the precautions of a member, on this node. */
void rp_closed_tables_lapse(int slot);

#endif /* RP_SCHEMA_CLOSURE_CLOSED_TABLES_H */
