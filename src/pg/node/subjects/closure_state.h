/*
 * closure_state.h
 *	  Whether this node has closed tables, or keeps clients out of those of others (schema/closure).
 */
#ifndef RP_NODE_SUBJECTS_CLOSURE_STATE_H
#define RP_NODE_SUBJECTS_CLOSURE_STATE_H

#include "postgres.h"

#include "node/shmem.h"

/* The state of the tables that this node closes. schema/closure/drain.c has the transitions. */
typedef enum RpClosurePhase
{
	RP_CLOSURE_OPENING = 0, /* gossip must open them, as after each start of the server */
	RP_CLOSURE_OPEN,
	RP_CLOSURE_USED,    /* a transaction relies on them */
	RP_CLOSURE_CLOSING, /* that transaction waits until gossip has closed more */
	RP_CLOSURE_KEPT     /* it has failed, and may be run again */
} RpClosurePhase;

/* There is no lock. A process writes the plain fields before it sets the phase that needs them. */
typedef struct RpClosureState
{
	ConditionVariable changed_cv; /* phase or `wanted` */

	pg_atomic_uint32 phase; /* writers: gossip, and the transaction that uses the closure */
	Oid root;               /* while CLOSING: the argument of rp_closed_tables_add() */
	int64 kept_until_us;    /* while KEPT; monotonic */

	/* The closures of other nodes. */
	pg_atomic_uint32 are_none; /* 0 = there may be some; writer: apply */
	pg_atomic_uint64 wanted;   /* increases when they have changed; writer: apply */
	pg_atomic_uint64 locked;   /* the last `wanted` whose tables were locked; writer: the gate */
} RpClosureState;

#endif /* RP_NODE_SUBJECTS_CLOSURE_STATE_H */
