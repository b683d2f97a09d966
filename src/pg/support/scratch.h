/*
 * scratch.h
 *	  Memory for one step of a loop, whose size a client can choose.
 */
#ifndef RP_SUPPORT_SCRATCH_H
#define RP_SUPPORT_SCRATCH_H

#include "postgres.h"

#include "utils/datum.h"
#include "utils/memutils.h"

/* The result of rp_scratch_begin(). */
typedef struct RpScratch
{
	MemoryContext caller;
	MemoryContext memory;
} RpScratch;

/* Switch to a new memory context. After an ERROR, it is freed with that of the caller. */
static inline RpScratch
rp_scratch_begin(void)
{
	MemoryContext memory =
		AllocSetContextCreate(CurrentMemoryContext, "replp2p scratch", ALLOCSET_DEFAULT_SIZES);

	return (RpScratch) {MemoryContextSwitchTo(memory), memory};
}

/* Switch back to the caller's context, and free what was allocated since rp_scratch_begin(). */
static inline void
rp_scratch_end(RpScratch scratch)
{
	MemoryContextSwitchTo(scratch.caller);
	MemoryContextDelete(scratch.memory);
}

/* The same, but return a copy of a varlena value in the caller's context. */
static inline Datum
rp_scratch_end_with(RpScratch scratch, Datum value)
{
	MemoryContextSwitchTo(scratch.caller);
	value = datumCopy(value, false, -1);
	MemoryContextDelete(scratch.memory);
	return value;
}

#endif /* RP_SUPPORT_SCRATCH_H */
