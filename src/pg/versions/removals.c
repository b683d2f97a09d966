/*
 * removals.c
 *	  Tells apply that the parents which the origin of a row had are all still here.
 *
 * To look up and lock the parent of each new row would cost apply half as much as the row itself.
 * But the origin has checked the foreign key. The parent can only be missing here if
 *
 *	  - a transaction that the origin had not seen has removed it, or is about to; or
 *	  - it is displaced here. The origin may have had it back earlier, or may displace it later.
 *
 * So each table has a vector that covers all transactions which have removed a key from it. If the
 * origin had seen that much, apply needs no lookup. For example, node C deletes a customer by its
 * transaction 70. Orders from A are looked up until their deps have C's 70, and then no more.
 *
 * A removal only discards the vector. The next question takes all that is applied by then, which is
 * more than necessary. Schema changes count as removals from all tables, because a foreign key can
 * be newer than a row.
 *
 * contrib/sim/integrity is the model. Called by conflict/orphans.c.
 */
#include "postgres.h"

#include "node/progress/progress.h"
#include "versions/removals.h"

static RpRemovalBucket *
bucket_of(const RpNode *node, Oid table)
{
	Assert(OidIsValid(table));
	return &node->removals->buckets[rp_delete_bucket(table)];
}

void
rp_removals_reset(RpNode *node)
{
	rp_removals_add(node, InvalidOid);
	for (int i = 0; i < RP_DELETE_BUCKETS; i++)
		node->removals->buckets[i].displacing = 0;
}

void
rp_removals_add(RpNode *node, Oid table)
{
	if (OidIsValid(table))
		bucket_of(node, table)->is_known = false;
	for (int i = 0; !OidIsValid(table) && i < RP_DELETE_BUCKETS; i++)
		node->removals->buckets[i].is_known = false;
}

void
rp_removals_count_displacing(RpNode *node, Oid table, int change)
{
	bucket_of(node, table)->displacing += change;
	rp_removals_add(node, table);
}

/* Take all that is applied and captured now as the vector of a bucket. */
static void
bucket_renew(RpNode *node, RpRemovalBucket *bucket)
{
	LWLockAcquire(&node->progress->lock, LW_SHARED);
	bucket->captured_lsn = node->progress->capture.captured_lsn;
	for (int slot = 0; slot < RP_MAX_MEMBERS; slot++)
		bucket->seqs[slot] = slot == RP_SELF ? node->progress->origins[slot].captured_seq
											 : node->progress->origins[slot].applied_seq;
	LWLockRelease(&node->progress->lock);
	bucket->is_known = true;
}

bool
rp_removals_are_seen(RpNode *node, Oid table, const uint64 *seen)
{
	RpRemovalBucket *bucket = bucket_of(node, table);

	if (bucket->displacing > 0)
		return false;
	if (!bucket->is_known || rp_deletes_since(node, table, bucket->captured_lsn))
	{
		bucket_renew(node, bucket);
		if (rp_deletes_since(node, table, bucket->captured_lsn))
			return false;
	}
	for (int slot = 0; slot < node->nmembers; slot++)
	{
		/* deps can leave out a former member, but each origin has seen what is stable */
		if (bucket->seqs[slot] > seen[slot] &&
			bucket->seqs[slot] > rp_origin_progress(node, slot).stable_seq)
			return false;
	}
	return true;
}
