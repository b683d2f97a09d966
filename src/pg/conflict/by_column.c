/*
 * by_column.c
 *	  The conflict handler by_column: for each column, the latest write that has changed it wins.
 *
 * core/p2p_columns.h has the rule. It needs three things:
 *
 *	  - The columns that each version has changed (changed_columns.c).
 *	  - Covered versions. The key sets and their archives keep them (key_set.c).
 *	  - Stable versions, until those that are concurrent with them are stable, too.
 *		membership/stability.c delays stability for that. So the change logs keep them, also for a
 *		restart and for a node that joins.
 *
 * The row is computed from the rows of the siblings, and never from the row in the table. That row
 * may be the winner's whole row, because an earlier merge was refused on this node only.
 *
 * If a constraint or an expression rejects the merged row, the row is the winner's. Columns with a
 * merge keep their result even then: a counter could not get its sum back later.
 *
 * Called by tracked.c.
 */
#include "postgres.h"

#include "utils/rel.h"

#include "p2p_archive.h"

#include "conflict/by_column.h"
#include "conflict/key_set.h"
#include "conflict/merge_columns.h"
#include "conflict/merged_row.h"
#include "conflict/unverified.h"

static P2pKeySet set_with_recalled(const RpTrackedKey *t, int natts);
static bool crosses_counter_change(const RpTrackedKey *t, const RpColumnMerge *merge);
static bool is_across(const P2pKeyVersion *other, const P2pKeyVersion *newcomer,
					  const RpColumnMerge *merge);

void
rp_by_column_merge(RpTrackedKey *t)
{
	TupleDesc desc = RelationGetDescr(t->open->rel);
	const P2pKeyVersion **sources = palloc_array(const P2pKeyVersion *, desc->natts);
	RpImage *whole = rp_image_copy(t->row, desc->natts);
	P2pKeySet set = set_with_recalled(t, desc->natts);
	bool differs = false;

	for (int m = 0; m < t->handlers->nmerges; m++)
	{
		if (crosses_counter_change(t, &t->handlers->merges[m]))
			rp_unverified_add(t->open->map->relid);
	}
	p2p_columns_choose(&set, (P2pSiblings) {t->siblings, t->nsiblings}, rp_keyversion_changed,
					   sources, desc->natts);
	for (int a = 0; a < desc->natts; a++)
	{
		Form_pg_attribute att = TupleDescAttr(desc, a);

		if (att->attisdropped || att->attgenerated ||
			rp_merge_obeyed(t->handlers, a + 1, t->winner) != RP_MERGE_NONE)
			continue;
		/* rp_merge_columns() has also set the columns of counters that the winner does not obey */
		(void) rp_image_take(whole, rp_tracked_image(t, t->winner), att);
		(void) rp_image_take(t->row, whole, att);
		differs |= rp_image_take(t->row, rp_tracked_image(t, sources[a]), att);
	}
	t->open->has_mixed_row |= differs;
	if (differs)
		t->message = rp_merged_row_try(t->open, t->row);
	if (t->message != NULL)
		t->row = whole;
	t->merged = t->message == NULL && (t->merged || differs);
}

/* Return the key's set, or a copy of it that also has the archived versions which matter now. */
static P2pKeySet
set_with_recalled(const RpTrackedKey *t, int natts)
{
	P2pKeySet set = *t->set;
	uint32 narchives;
	const P2pKeySet *archives = rp_keyset_archives(t->set, &narchives);
	const P2pKeyVersion **recalled = palloc_array(const P2pKeyVersion *, natts);

	for (uint32 a = 0; a < narchives; a++)
	{
		uint32 n =
			p2p_archive_recall(&archives[a], t->set, (P2pSiblings) {t->siblings, t->nsiblings},
							   rp_keyversion_changed, recalled);

		if (n == 0)
			continue;
		set.capacity = set.count + n;
		set.versions = memcpy(palloc_array(P2pKeyVersion, set.capacity), set.versions,
							  sizeof(P2pKeyVersion) * set.count);
		for (uint32 i = 0; i < n; i++)
			(void) p2p_keyset_add(&set, recalled[i]);
	}
	return set;
}

/*
 * Return whether just one of two concurrent versions, the newcomer and another one, obeys a
 * counter. The nodes can then differ: the count restarts at the value in the other version's row,
 * but by_column may have chosen another value on the nodes where that version arrived first.
 */
static bool
crosses_counter_change(const RpTrackedKey *t, const RpColumnMerge *merge)
{
	const P2pKeyVersion *newcomer;
	uint32 narchives;
	const P2pKeySet *archives = rp_keyset_archives(t->set, &narchives);

	if (merge->kind != RP_MERGE_COUNTER || t->newcomer < 0 ||
		(merge->made.settled && merge->next == NULL))
		return false;
	newcomer = &t->set->versions[t->newcomer];
	for (uint32 i = 0; i < t->set->count; i++)
	{
		if (is_across(&t->set->versions[i], newcomer, merge))
			return true;
	}
	for (const P2pKeySet *archive = archives; archive < archives + narchives; archive++)
	{
		for (uint32 i = archive->count; i-- > 0;)
		{
			if (p2p_keyversion_in_past(&archive->versions[i], newcomer))
				break;
			if (is_across(&archive->versions[i], newcomer, merge))
				return true;
		}
	}
	return false;
}

static bool
is_across(const P2pKeyVersion *other, const P2pKeyVersion *newcomer, const RpColumnMerge *merge)
{
	return !p2p_keyversion_in_past(other, newcomer) &&
		   p2p_version_compare(&other->epoch, &newcomer->epoch) == 0 &&
		   rp_merge_is_seen(merge, other) != rp_merge_is_seen(merge, newcomer);
}
