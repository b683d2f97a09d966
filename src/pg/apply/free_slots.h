/*
 * free_slots.h
 *	  Frees the slots of released members.
 */
#ifndef RP_APPLY_FREE_SLOTS_H
#define RP_APPLY_FREE_SLOTS_H

#include "node/shmem.h"

/* Call when the apply worker starts, before it loads anything that refers to a slot. */
void rp_apply_free_slots(RpNode *node);

#endif /* RP_APPLY_FREE_SLOTS_H */
