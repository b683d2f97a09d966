/*
 * slot_version.h
 *	  Versions that name a member by its slot on this node.
 */
#ifndef RP_SLOT_VERSION_H
#define RP_SLOT_VERSION_H

#include "node/shmem.h"

/* A version with a local slot in place of the origin. All zero: older than everything. */
typedef struct RpSlotVersion
{
	uint16 slot;
	uint64 seq;
	P2pStamp stamp;
} RpSlotVersion;

/* Return the same version with the origin in place of the slot. */
P2pVersion rp_version_of(RpNode *node, const RpSlotVersion *v);

#endif /* RP_SLOT_VERSION_H */
