/*
 * released.c
 *	  Vectors and versions that name a member which the group has released.
 *
 * New vectors have no entry for such a member (membership/release.c), but older ones are still in
 * change logs, in our tables, and in the tokens of clients. If a vector names a member that was
 * released before the last RP_MAX_RELEASED, it counts as not applied.
 */
#include "postgres.h"

#include "node/progress/released.h"

static int
released_compare(const void *origin, const void *released)
{
	return p2p_origin_compare(origin, &((const RpReleased *) released)->origin);
}

bool
rp_released_find(RpNode *node, const P2pOrigin *origin, RpReleased *found)
{
	const RpReleased *entry;

	LWLockAcquire(&node->lock, LW_SHARED);
	entry = bsearch(origin, node->released, Min(node->nreleased, RP_MAX_RELEASED),
					sizeof(RpReleased), released_compare);
	if (entry != NULL && found != NULL)
		*found = *entry;
	LWLockRelease(&node->lock);
	return entry != NULL;
}

void
rp_released_strip(RpNode *node, P2pVector *vector)
{
	for (uint32 i = 0; i < vector->count; i++)
	{
		P2pVectorEntry *entry = &vector->entries[i];
		RpReleased released;

		if (rp_released_find(node, &entry->origin, &released) && entry->seq <= released.last_seq)
			entry->seq = 0;
	}
}

bool
rp_vector_covers(RpNode *node, const P2pVector *present, const P2pVector *wanted)
{
	for (uint32 i = 0; i < wanted->count; i++)
	{
		const P2pVectorEntry *entry = &wanted->entries[i];
		RpReleased released;

		if (p2p_vector_get(present, &entry->origin) < entry->seq &&
			!(rp_released_find(node, &entry->origin, &released) && entry->seq <= released.last_seq))
			return false;
	}
	return true;
}

bool
rp_released_before(RpNode *node, const P2pOrigin *origin, P2pStamp stamp)
{
	RpReleased released;

	if (rp_released_find(node, origin, &released))
		return stamp > released.stamp;
	return node->nreleased > RP_MAX_RELEASED && rp_member_by_origin(node, origin) < 0;
}
