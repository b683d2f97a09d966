/*
 * majority.c
 *	  Whether this node has contact with a majority of the members.
 *
 * A member counts for replp2p.dead_after after its last sign of life, direct or through other
 * members. The node itself counts, too. In a group with an even number of members, half of them is
 * no majority.
 *
 * The result is a time, not a flag. So it expires even if the gossip worker is stopped or hangs.
 */
#include "postgres.h"

#include "membership/majority.h"
#include "node/progress/contacts.h"
#include "support/monotonic.h"
#include "support/settings.h"

/*
 * Put the times of the last signs of life of all other members into times, except for that of one
 * slot. Return their number.
 */
static int
contact_times(RpNode *node, int except, int64 *times)
{
	int n = 0;

	LWLockAcquire(&node->lock, LW_SHARED);
	LWLockAcquire(&node->contacts->lock, LW_SHARED);
	for (int slot = RP_SELF + 1; slot < node->nmembers; slot++)
	{
		const RpMember *member = &node->members[slot];
		const RpContact *contact = &node->contacts->members[slot];

		if (member->status == RP_MEMBER_ADMITTED && slot != except)
			times[n++] = Max(contact->contact_us, contact->alive_us);
	}
	LWLockRelease(&node->contacts->lock);
	LWLockRelease(&node->lock);
	return n;
}

static int
latest_first(const void *a, const void *b)
{
	int64 x = *(const int64 *) a;
	int64 y = *(const int64 *) b;

	return x > y ? -1 : x < y;
}

/* Return until when a member counts that was heard at this time; 0 = never heard. */
static int64
counts_until(int64 heard_us)
{
	return heard_us == 0 ? 0 : heard_us + (int64) rp_dead_after_s * USECS_PER_SEC;
}

void
rp_majority_update(RpNode *node)
{
	int64 times[RP_MAX_MEMBERS];
	int n = contact_times(node, RP_SELF, times);
	int needed = (n + 1) / 2; /* of the others: with this node, more than half of n + 1 */

	qsort(times, n, sizeof(times[0]), latest_first);
	pg_atomic_write_u64(&node->majority_until_us,
						(uint64) (needed == 0 ? PG_INT64_MAX : counts_until(times[needed - 1])));
}

bool
rp_majority_is_reachable(RpNode *node)
{
	return rp_monotonic_us() < (int64) pg_atomic_read_u64(&node->majority_until_us);
}

int
rp_majority_contacts(RpNode *node, int *members)
{
	int64 times[RP_MAX_MEMBERS];
	int n = contact_times(node, RP_SELF, times);
	int64 now_us = rp_monotonic_us();
	int contacts = 1;

	for (int i = 0; i < n; i++)
		contacts += now_us < counts_until(times[i]);
	*members = n + 1;
	return contacts;
}

bool
rp_majority_misses(RpNode *node, int slot)
{
	int64 times[RP_MAX_MEMBERS];
	int n = contact_times(node, slot, times);
	/* after a split of the network, the others must not count for longer than that member */
	int64 since_us = rp_monotonic_us() - (int64) rp_dead_after_s * USECS_PER_SEC / 2;
	int contacts = 1;

	for (int i = 0; i < n; i++)
		contacts += times[i] > Max(since_us, 0);
	return contacts * 2 > n + 1;
}
