/*
 * void_steps.h
 *	  Remembers which changes of tables without a key are void.
 */
#ifndef RP_CONFLICT_VOID_STEPS_H
#define RP_CONFLICT_VOID_STEPS_H

#include "postgres.h"

#include "node/shmem.h"

/* The delete or the insert of a change. It has no padding, so it can be the key of a hash table. */
typedef struct RpVoidStep
{
	uint64 seq;
	uint32 slot;
	uint32 step; /* versions/step.h */
} RpVoidStep;

/* Store a step of a change of this table, as a part of the current transaction. */
void rp_void_step_add(RpNode *node, Oid relid, RpVoidStep step);
/* Call visit for each stored step. It must run no statement. */
void rp_void_steps_visit(RpNode *node, void (*visit)(RpVoidStep step));
/* Return whether a step of this table is stored. */
bool rp_void_steps_exist(Oid relid);
/* Delete the steps that no conflict can need any more. Call this in a transaction. */
void rp_void_steps_prune(RpNode *node);

#endif /* RP_CONFLICT_VOID_STEPS_H */
