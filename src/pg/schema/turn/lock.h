/*
 * lock.h
 *	  The schema lock: a transaction enters the turn of its node, and keeps other sessions out.
 */
#ifndef RP_SCHEMA_TURN_LOCK_H
#define RP_SCHEMA_TURN_LOCK_H

#include "postgres.h"

#include "access/xact.h"

#include "node/shmem.h"
#include "p2p_turn.h"

/* What a command excludes on its own node. */
typedef enum RpSchemaLockMode
{
	RP_SCHEMA_LIST,  /* nothing: it changes a list of replicas, and locks that table */
	RP_SCHEMA_INDEX, /* all commands that do more than create an index */
	RP_SCHEMA_ALL
} RpSchemaLockMode;

/*
 * Take the schema lock until the end of the transaction. This waits until the node has the turn,
 * and so until all earlier schema changes are applied here. Returns false after
 * replp2p.ddl_lock_timeout. Raises an ERROR (serialization_failure) if apply needs a lock of this
 * transaction meanwhile. The wait for other sessions of this node is an ordinary wait for a lock.
 */
bool rp_schema_lock_try(RpNode *node, RpSchemaLockMode mode);

/* The same, but raise an ERROR that says why the node has not got the turn. */
void rp_schema_lock(RpNode *node, RpSchemaLockMode mode);

/*
 * Undo one call that has taken the lock in the current statement, if that has sent nothing.
 * had_turn is what rp_schema_has_turn() has returned before the call.
 */
void rp_schema_unlock(RpSchemaLockMode mode, bool had_turn);

/*
 * Enter the turn without the schema lock, unless this node leads. Returns false at the monotonic
 * deadline, or if apply needs a lock of this transaction meanwhile.
 */
bool rp_schema_turn_try(RpNode *node, int64 deadline_us);

/* Return whether this transaction has entered the turn. */
bool rp_schema_has_turn(void);
/* The same. If so, set *number to the number of that turn. */
bool rp_schema_turn_number(P2pTurnNumber *number);

/* Choose whether this session stays in the turn when it commits. An abort always leaves it. */
void rp_schema_turn_keep(bool keeps);

/* Call this for each command that is sent under the lock. It marks the turn as used. */
void rp_schema_turn_use(void);

/* Transaction callbacks: leave the turn. */
void rp_schema_lock_xact_event(XactEvent event);
void rp_schema_lock_subxact_event(SubXactEvent event, SubTransactionId subtransaction);

#endif /* RP_SCHEMA_TURN_LOCK_H */
