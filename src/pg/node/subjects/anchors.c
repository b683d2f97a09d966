/*
 * anchors.c
 *	  The shared cache of anchors. It is set-associative, and the oldest anchor of a set gives way.
 *
 * An anchor that is forgotten costs only one more copy of its value.
 */
#include "postgres.h"

#include "common/hashfn.h"

#include "node/subjects/anchors.h"

uint64 rp_xact_omitted_in = 0;

static RpAnchor *
set_of(RpAnchors *anchors, const RpAnchorKey *key)
{
	return anchors->cache[murmurhash32(key->value) % RP_ANCHOR_SETS];
}

bool
rp_anchor_find(RpNode *node, const RpAnchorKey *key, uint64 last_seq, P2pReference *place,
			   P2pOrigin *origin)
{
	RpAnchors *anchors = node->anchors;
	const RpAnchor *set = set_of(anchors, key);
	bool found = false;

	LWLockAcquire(&anchors->lock, LW_SHARED);
	for (int i = 0; i < RP_ANCHOR_WAYS && !found; i++)
	{
		*place = set[i].place;
		found = memcmp(&set[i].key, key, sizeof(*key)) == 0 && place->seq >= anchors->usable_from &&
				place->seq <= last_seq;
	}
	if (origin != NULL)
		*origin = anchors->origin;
	LWLockRelease(&anchors->lock);
	return found;
}

void
rp_anchor_enter(RpNode *node, const RpAnchor *anchor)
{
	RpAnchor *set = set_of(node->anchors, &anchor->key);
	RpAnchor *victim = &set[0];

	LWLockAcquire(&node->anchors->lock, LW_EXCLUSIVE);
	for (int i = 0; i < RP_ANCHOR_WAYS; i++)
	{
		bool is_same = memcmp(&set[i].key, &anchor->key, sizeof(anchor->key)) == 0;

		if (is_same || set[i].place.seq < victim->place.seq)
			victim = &set[i];
		if (is_same)
			break;
	}
	*victim = *anchor;
	LWLockRelease(&node->anchors->lock);
}

bool
rp_omission_is_safe(RpNode *node)
{
	bool is_safe;

	LWLockAcquire(&node->anchors->lock, LW_SHARED);
	is_safe = node->anchors->may_omit;
	LWLockRelease(&node->anchors->lock);
	return is_safe;
}

void
rp_omission_suspend(RpNode *node)
{
	LWLockAcquire(&node->anchors->lock, LW_EXCLUSIVE);
	node->anchors->may_omit = false;
	node->anchors->suspensions++;
	LWLockRelease(&node->anchors->lock);
}
