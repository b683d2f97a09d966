/*
 * acks.c
 *	  How much of this node's transactions the other members have acknowledged.
 */
#include "postgres.h"

#include "node/progress/acks.h"
#include "node/progress/contacts.h"

uint64
rp_seq_stored_elsewhere(RpNode *node)
{
	uint64 seq = 0;

	LWLockAcquire(&node->lock, LW_SHARED);
	LWLockAcquire(&node->contacts->lock, LW_SHARED);
	for (int slot = RP_SELF + 1; slot < node->nmembers; slot++)
	{
		if (node->members[slot].status == RP_MEMBER_ADMITTED)
			seq = Max(seq, node->contacts->members[slot].acks.stored_seq);
	}
	LWLockRelease(&node->contacts->lock);
	LWLockRelease(&node->lock);
	return seq;
}
