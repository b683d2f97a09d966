/*
 * slot_version.c
 *	  Versions that name a member by its slot on this node.
 */
#include "postgres.h"

#include "node/slot_version.h"

/* Return the same version with the origin in place of the slot. */
P2pVersion
rp_version_of(RpNode *node, const RpSlotVersion *v)
{
	P2pVersion version = {0};

	if (v->seq == 0)
		return version;
	version.stamp = v->stamp;
	version.dot.origin = node->members[v->slot].origin;
	version.dot.seq = v->seq;
	return version;
}
