/*
 * slot_version.h
 *	  Versions that name a member by its slot on this node.
 */
#ifndef RP_SLOT_VERSION_H
#define RP_SLOT_VERSION_H

#include "node/shmem.h"

/*
 * The version of a row, with the origin given as its member slot on this node. All zeros is older
 * than any other version.
 */
typedef struct RpSlotVersion
{
	uint16 slot;
	uint64 seq;
	P2pStamp stamp;
} RpSlotVersion;

/* Convert `v` to a P2pVersion, which names the origin by its id instead of its slot. */
P2pVersion rp_version_of(RpNode *node, const RpSlotVersion *v);

#endif /* RP_SLOT_VERSION_H */
