/*
 * fences.h
 *	  Transactions that a snapshot must see, because tables had wrong or missing rows before them.
 */
#ifndef RP_NODE_SUBJECTS_FENCES_H
#define RP_NODE_SUBJECTS_FENCES_H

#include "postgres.h"

#include "port/atomics.h"

typedef enum RpFence
{
	RP_FENCE_COPIED, /* a join has completed the tables that it guarded */
	RP_FENCE_SOUND,  /* a join has removed void rows */
	RP_FENCE_FILLED, /* the replica of a placed table is complete */
	RP_FENCES
} RpFence;

/* The fences of a database. Writers hold RpShared.lock; readers need no lock. */
typedef struct RpFences
{
	volatile Oid dboid; /* InvalidOid: neither this entry nor a later one was ever used */
	pg_atomic_uint64 xids[RP_FENCES];
} RpFences;

/* Make the current transaction a fence of this database when it commits. */
void rp_fence_set(RpFence fence);
/* Return the full xid of the last such transaction since the server has started, or 0. */
uint64 rp_fence_xid(RpFence fence);
/* Return true only if all snapshots of the current transaction see all fences. */
bool rp_fences_are_passed(void);

#endif /* RP_NODE_SUBJECTS_FENCES_H */
