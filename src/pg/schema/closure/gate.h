/*
 * gate.h
 *	  The process that lets the writers of closed tables wait.
 */
#ifndef RP_SCHEMA_CLOSURE_GATE_H
#define RP_SCHEMA_CLOSURE_GATE_H

#include "postgres.h"

#include "schema/closure/closures.h"

/* Main function of the gate. It exits with its apply worker, or soon after all tables are open. */
PGDLLEXPORT void rp_closure_gate_main(Datum dboid);

/* Tell the gate and the waiting sessions that a commit has changed the list of closed tables. */
void rp_closure_gate_notify(RpNode *node);
/* Wait briefly until the gate has released the tables that are open now. */
void rp_closure_gate_await(RpNode *node);

/* In apply: start the gate unless it runs. Return false if it cannot be started. */
bool rp_closure_gate_start(RpNode *node);
/* Return whether the gate has locked all tables of a closure. */
bool rp_closure_gate_has(RpNode *node, const RpClosure *closure);
/*
 * In apply, before it locks tables (OIDs) exclusively: lock those that their waiting writers have
 * read, and fail these writers.
 */
void rp_closure_gate_overtake(RpNode *node, const List *tables);
/* The same before a schema change, for the tables that its origin has closed. */
void rp_closure_gate_overtake_for(RpNode *node, int slot);

#endif /* RP_SCHEMA_CLOSURE_GATE_H */
