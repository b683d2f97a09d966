/*
 * schema_state.h
 *	  Who may change the schema now, and how often it has changed.
 */
#ifndef RP_NODE_SUBJECTS_SCHEMA_STATE_H
#define RP_NODE_SUBJECTS_SCHEMA_STATE_H

#include "postgres.h"

#include "node/shmem.h"
#include "p2p_turn.h"

/* This node's part in the turn (schema/turn), and the counters of schema changes. */
typedef struct RpSchemaState
{
	LWLock lock;                  /* for all fields that are not atomic */
	ConditionVariable changed_cv; /* gossip has taken a step */

	/* Writer: gossip. A backend that forces a turn also writes `turn` and is_forced. */
	P2pTurn turn;
	P2pTurnFacts facts;          /* at the last step */
	P2pTurnMessage turn_message; /* for the signed state */
	bool has_record;             /* turn.record was read from its file */
	bool is_damaged;             /* that file, so the node must not vote */
	bool is_voting;              /* the node takes part; otherwise the fields above are stale */
	bool is_open;                /* a transaction may enter the turn without waiting */
	bool is_forced;              /* only transactions that force a turn may enter this one */
	bool is_wanted;              /* a transaction of another member waits for the turn */
	bool has_votes;              /* a living member still votes for this node */
	uint64 admissions;           /* how often the waiting transactions were let in */
	uint64 loaded_records;       /* the value of `records` that facts.turn_log includes */

	/* Writers: the transactions that change the schema. Gossip moves those that it lets in. */
	int nwaiting;
	int nentered;
	P2pStamp waits_since;   /* of the transaction that has waited longest, in group time; or 0 */
	int64 left_us;          /* when the last one has left the turn; monotonic */
	pid_t turn_session_pid; /* of the last one that has got the schema lock in the turn; or 0 */

	/* Number of commits with a row of replp2p.turns. Writers: clients, gossip and apply. */
	uint64 records;

	/* 1 while any member asks for the turn. Then states travel at once. Writer: gossip. */
	pg_atomic_uint32 is_urgent;
	/* Number of local transactions that have sent a schema change. */
	pg_atomic_uint64 schema_changes;
	/*
	 * Number of transactions that have changed the schema here. This includes changes that came
	 * from other nodes, and changes that were not sent.
	 */
	pg_atomic_uint64 catalog_changes;
	/* A commit of ALTER DATABASE ... SET sets this. Apply clears it, and starts again. */
	volatile bool has_new_settings;
} RpSchemaState;

#endif /* RP_NODE_SUBJECTS_SCHEMA_STATE_H */
