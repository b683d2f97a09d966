/*
 * captured.c
 *	  Capture's list of members, and the captured vector: up to which seq capture has read the
 *	  commits of each member's transactions.
 *
 * Called by capture.c, by position.c when capture starts, and by decode.c.
 */
#include "postgres.h"

#include "capture/batch.h"
#include "capture/publish.h"
#include "capture/captured.h"
#include "node/progress/progress.h"
#include "node/progress/released.h"
#include "server/compat_origins.h"

/*
 * Return the member slot of a replication origin. Returns RP_SELF for the origin under which
 * displaced rows of this node are restored, and -1 if the origin is not one of ours.
 */
int
rp_capture_origin_slot(RpCapture *capture, RepOriginId origin)
{
	int slot = capture->slot_of_origin[origin];

	/* The id of a dropped origin passes to the next origin that anybody creates. */
	if (slot != RP_NO_SLOT && capture->node->members[slot].roident == origin)
		return slot;
	if (origin == InvalidRepOriginId || origin == RP_COPY_ORIGIN)
		return -1;
	/* Apply may have created the origin of a member since capture last read the members. */
	slot = rp_member_by_roident(capture->node, origin);
	if (slot < 0)
		capture->repeatable = false; /* it may become a member's origin later */
	return slot;
}

/* Read the members from shared memory if they have changed. May seal the body. */
void
rp_capture_members_refresh(RpCapture *capture)
{
	RpNode *node = capture->node;
	uint64 required[RP_MAX_MEMBERS] = {0};
	bool changed;

	LWLockAcquire(&node->lock, LW_SHARED);
	changed = capture->generation != node->loaded_generation || capture->nmembers != node->nmembers;
	capture->active = node->status == RP_NODE_ACTIVE;
	if (changed)
	{
		capture->generation = node->loaded_generation;
		capture->nmembers = node->nmembers;
		for (int slot = RP_SELF; slot < node->nmembers; slot++)
		{
			const RpMember *member = &node->members[slot];

			if (member->status == RP_MEMBER_FREE)
				continue;
			capture->origins[slot] = member->origin;
			if (member->roident != InvalidRepOriginId)
				capture->slot_of_origin[member->roident] = slot;
		}
		LWLockAcquire(&node->progress->lock, LW_SHARED);
		for (int slot = RP_SELF + 1; slot < node->nmembers; slot++)
			if (node->members[slot].status != RP_MEMBER_FREE)
				required[slot] = node->progress->origins[slot].required_seq;
		LWLockRelease(&node->progress->lock);
	}
	LWLockRelease(&node->lock);

	if (changed || !capture->active)
		capture->repeatable = false; /* until a position contains the new vector */
	for (int slot = RP_SELF + 1; changed && slot < capture->nmembers; slot++)
		if (required[slot] > 0)
			rp_capture_vector_raise(capture, slot, required[slot]);
}

/* Raise the captured vector. If that adds an origin to it, seal the body first. */
void
rp_capture_vector_raise(RpCapture *capture, int slot, uint64 seq)
{
	Assert(slot > RP_SELF && slot < RP_MAX_MEMBERS);
	Assert(!capture->tx.open);
	if (capture->origins[slot].epoch == 0)
		rp_capture_members_refresh(capture);
	if (seq <= capture->captured[slot])
		return;
	if (!capture->in_vector[slot])
	{
		rp_capture_seal(capture);
		capture->in_vector[slot] = true;
	}
	capture->captured[slot] = seq;
	if (!p2p_vector_set(&capture->vector, &capture->origins[slot], seq))
		elog(ERROR, "too many members in the captured vector");
}

/*
 * As with a new protocol version, a durable position has the smaller vector before any batch, and
 * only after all that was published with the former vector has been produced again.
 */
void
rp_capture_forget_released(RpCapture *capture)
{
	RpNode *node = capture->node;
	P2pVector *vector = &capture->vector;
	uint32 kept = 0;

	if (!capture->started || pg_atomic_read_u32(&node->capture_forgets) == 0)
		return;
	Assert(capture->body.first_seq == 0 && !capture->appended && !capture->tx.open);
	for (uint32 i = 0; i < vector->count; i++)
	{
		if (!rp_released_find(node, &vector->entries[i].origin, NULL))
			vector->entries[kept++] = vector->entries[i];
	}
	vector->count = kept;
	for (int slot = RP_SELF + 1; slot < capture->nmembers; slot++)
	{
		if (!rp_released_find(node, &capture->origins[slot], NULL))
			continue;
		capture->origins[slot] = (P2pOrigin) {0};
		capture->captured[slot] = 0;
		capture->in_vector[slot] = false;
		rp_progress_write_begin(node);
		node->progress->origins[slot].captured_seq = 0;
		rp_progress_write_end(node);
	}
	capture->confirm_lsn = InvalidXLogRecPtr; /* confirm_noted may refer to these slots */
	rp_capture_log_flush(capture);
	pg_atomic_write_u32(&node->capture_forgets, 0);
}

/* Put the same version entry for a transaction and its subtransactions. */
void
rp_capture_versions_put(const RpCommitRecord *commit, const RpVersionEntry *entry)
{
	rp_versions_put(commit->full_xid, entry);
	for (int i = 0; i < commit->nsubxacts; i++)
		rp_versions_put(commit->full_xid + (int32) (commit->subxacts[i] - commit->xid), entry);
}
