/*
 * gate.h
 *	  The process that lets the writers of closed tables wait.
 */
#ifndef RP_SCHEMA_CLOSURE_GATE_H
#define RP_SCHEMA_CLOSURE_GATE_H

#include "postgres.h"

#include "node/shmem.h"

/* Main function of the gate. It exits with its apply worker, or soon after all tables are open. */
PGDLLEXPORT void rp_closure_gate_main(Datum dboid);

/* In apply: tell the gate that a commit has changed the list of closed tables. */
void rp_closure_gate_notify(RpNode *node);
/*
 * In apply: start the gate unless it runs. Return whether it has locked all closed tables, or
 * cannot be started.
 */
bool rp_closure_gate_is_ready(RpNode *node);
/* In apply, before a schema change: lock the tables that their waiting writers have read. */
void rp_closure_gate_overtake(RpNode *node);

/*
 * In gossip: fail the writers that wait at the gate, and block it or apply. Returns the monotonic
 * time of the next call, or RP_NO_DEADLINE.
 */
int64 rp_closure_gate_watch(RpNode *node);

#endif /* RP_SCHEMA_CLOSURE_GATE_H */
