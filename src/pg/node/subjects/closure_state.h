/*
 * closure_state.h
 *	  Whether this node has closed tables, or keeps clients out of those of others (schema/closure).
 */
#ifndef RP_NODE_SUBJECTS_CLOSURE_STATE_H
#define RP_NODE_SUBJECTS_CLOSURE_STATE_H

#include "postgres.h"

#include "node/shmem.h"
#include "p2p_turn.h"

/* Why a table is closed. */
typedef enum RpClosureKind
{
	RP_CLOSURE_STRICT,    /* no row may arrive after the command, so the closure never expires */
	RP_CLOSURE_PRECAUTION /* late rows can be converted, but the migration is better without them */
} RpClosureKind;

/* The state of the tables that this node closes. See schema/closure/own_closure.c. */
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
	Oid root;               /* while CLOSING: the arguments of rp_closed_tables_add() */
	RpClosureKind kind;
	int64 kept_until_us;             /* while KEPT; monotonic */
	bool was_silent[RP_MAX_MEMBERS]; /* at some time since the tables were closed; writer: gossip */

	/* What precautions remember. Writers: transactions. A stale value costs one wait at most. */
	P2pTurnNumber turn;                  /* to which the next two fields belong */
	int64 slow_until_us[RP_MAX_MEMBERS]; /* until when a member is not waited for; monotonic */
	pg_atomic_uint32 first_new_table;    /* see new_tables.h; apply writes it, too */

	/* The closures of other nodes. */
	pg_atomic_uint32 are_none;    /* 0 = there may be some; writer: apply */
	pg_atomic_uint64 wanted;      /* increases when they have changed; writer: apply */
	pg_atomic_uint64 locked;      /* the last `wanted` whose tables were locked; writer: the gate */
	volatile bool apply_is_stuck; /* and not for a lock; writer: the gate */
} RpClosureState;

#endif /* RP_NODE_SUBJECTS_CLOSURE_STATE_H */
