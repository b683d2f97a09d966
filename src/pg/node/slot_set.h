/*
 * slot_set.h
 *	  Sets of members.
 */
#ifndef RP_NODE_SLOT_SET_H
#define RP_NODE_SLOT_SET_H

#include "postgres.h"

#include "p2p_types.h"

/* A set of member slots, as a bitmap. */
typedef struct RpSlotSet
{
	uint64 bits[P2P_MAX_MEMBERS / 64];
} RpSlotSet;

/* Add a slot to the set. */
static inline void
rp_slots_add(RpSlotSet *set, int slot)
{
	set->bits[slot / 64] |= UINT64CONST(1) << (slot % 64);
}

/* Return whether the set contains the slot. */
static inline bool
rp_slots_has(const RpSlotSet *set, int slot)
{
	return (set->bits[slot / 64] & (UINT64CONST(1) << (slot % 64))) != 0;
}

#endif /* RP_NODE_SLOT_SET_H */
