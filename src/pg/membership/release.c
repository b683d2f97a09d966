/*
 * release.c
 *	  How the members agree to forget a former member, so that a group can replace any number of
 *	  nodes. contrib/sim/release/release.c is the model.
 *
 *	  done	   Each member publishes a row when all transactions of the former member that count are
 *			   applied and stable, and it could drop their versions and batches. frozen_seq is the
 *			   last of them.
 *	  release  A member that has these rows of all members publishes the release. Several members
 *			   may do so. frozen_seq is the greatest stamp that its author has given or applied.
 *	  free	   A node that has applied a release removes the former member from its slot, vectors
 *			   and disk before it applies anything else (apply/free_slots.c). The rows of
 *			   replp2p.membership and replp2p.members stay.
 *
 * Why no node diverges. Each transaction that has not seen all of the former member precedes the
 * "done" of its origin, or is that of a former member whose eviction is final. So it is applied
 * before the release. Deps lose their entry only after a release, so such a transaction is applied
 * after it. By then the rows of the former member count as older than everything, like those of any
 * trimmed transaction. Conflict handlers and siblings keep their versions for ever. For them, the
 * stamp in the release tells why deps have no entry (node/progress/released.h).
 *
 * Joins. If the author of a release does not know a joining node, then its sponsor was done before
 * it admitted the node. The joining node takes that over, and needs no log of the former member.
 *
 * The next transaction of an evicted member may depend on one that is lost (core/p2p_evict.c). Only
 * the cut of that other origin shows this. So a node is done with no member before it can be done
 * with all that are stuck in this way.
 *
 * The latest former members are kept. Users see them in the views, and their logs spare a restored
 * node the comparison of its tables (transfer/changed_tables.c).
 *
 * Apply publishes both rows, because it must know of a release before its next transaction.
 */
#include "postgres.h"

#include "access/xact.h"

#include "membership/evict.h"
#include "membership/membership.h"
#include "membership/release.h"
#include "node/progress/progress.h"
#include "node/status/faults.h"
#include "node/subjects/copying.h"
#include "node/subjects/repair_state.h"
#include "query/catalog.h"
#include "server/compat_origins.h"
#include "support/own_lock.h"

/* So many former members are kept, unless that leaves less than the same number of free slots. */
#define KEPT_MEMBERS 4

/* The former members, except for the latest $1. The columns are those of Candidate. */
static const char candidates_sql[] = "SELECT * FROM replp2p._release_candidates($1)";

/* A former member that is not kept. */
typedef struct Candidate
{
	bool exists;
	bool has_said; /* this node has published that it is done */
	bool all_have_said;
	bool is_needed; /* this node needs its versions or its log */
} Candidate;

/* Return how many former members are kept, or -1 if there are no more than that. */
static int
kept_count(RpNode *node)
{
	int present = 0;
	int former = 0;
	int kept;

	LWLockAcquire(&node->lock, LW_SHARED);
	for (int slot = 0; slot < node->nmembers; slot++)
	{
		present += node->members[slot].status == RP_MEMBER_ADMITTED;
		former += rp_member_is_former(&node->members[slot]);
	}
	LWLockRelease(&node->lock);
	kept = present + 2 * KEPT_MEMBERS <= RP_MAX_MEMBERS ? KEPT_MEMBERS : 0;
	return former > kept ? kept : -1;
}

/* Return whether shared memory has the present membership, and all evictions in it are final. */
static bool
membership_is_final(RpNode *node)
{
	bool is_final;

	LWLockAcquire(&node->lock, LW_SHARED);
	is_final = node->status == RP_NODE_ACTIVE && rp_evictions_are_final(node) &&
			   pg_atomic_read_u64(&node->wanted_generation) == node->loaded_generation;
	LWLockRelease(&node->lock);
	return is_final;
}

/* Find up to which seq each log could be trimmed now. */
static void
droppable_read(RpNode *node, uint64 *seqs)
{
	bool is_held = rp_handlers_unsettled(node);

	LWLockAcquire(&node->repair->job.lock, LW_SHARED);
	is_held |= OidIsValid(rp_job_database(&node->repair->job));
	LWLockRelease(&node->repair->job.lock);
	LWLockAcquire(&node->progress->lock, LW_SHARED);
	for (int slot = 0; slot < RP_MAX_MEMBERS; slot++)
		seqs[slot] = is_held ? 0 : rp_droppable_seq(node, slot);
	LWLockRelease(&node->progress->lock);
	rp_copying_limit(node, seqs, RP_MAX_MEMBERS);
}

/* Fill in the candidates, by slot. Needs an open catalog. */
static void
candidates_read(RpNode *node, int kept, Candidate *candidates)
{
	RpArg args[] = {rp_arg_int4(kept)};
	uint64 n = rp_catalog_run(candidates_sql, SPI_OK_SELECT, args, lengthof(args));
	uint64 droppable[RP_MAX_MEMBERS];

	droppable_read(node, droppable);
	for (uint64 row = 0; row < n; row++)
	{
		int slot = DatumGetInt32(rp_column(row, 1));

		if (slot <= RP_SELF || slot >= RP_MAX_MEMBERS)
			continue;
		candidates[slot] = (Candidate) {
			.exists = true,
			.has_said = DatumGetBool(rp_column(row, 2)),
			.all_have_said = DatumGetBool(rp_column(row, 3)),
			/* capture may still put version entries of a member that has a replication origin */
			.is_needed = DatumGetBool(rp_column(row, 4)) ||
						 node->members[slot].roident != InvalidRepOriginId ||
						 droppable[slot] < rp_origin_progress(node, slot).applied_seq,
		};
	}
}

/* Return whether a former member that has to stay is not applied up to its cut. */
static bool
any_is_stuck(RpNode *node, const Candidate *candidates)
{
	for (int slot = RP_SELF + 1; slot < node->nmembers; slot++)
	{
		RpOriginProgress progress = rp_origin_progress(node, slot);

		if (rp_member_is_former(&node->members[slot]) &&
			(!candidates[slot].exists || candidates[slot].is_needed) &&
			progress.applied_seq < node->members[slot].left_seq)
			return true;
	}
	return false;
}

static void
row_add(RpNode *node, RpMembershipChange change, int slot, int64 value)
{
	RpMembershipRow row = {.change = change,
						   .subject = node->members[slot].origin,
						   .frozen_seq = value};
	RpIdentity *me = rp_secret_alloc(sizeof(RpIdentity));

	rp_identity_read(node->dboid, me);
	rp_membership_subject_read(&row);
	rp_membership_add(node, me, &row);
	ForceSyncCommit();
}

/* Publish the rows that are due. Return whether some are postponed. Needs an open catalog. */
static bool
rows_publish(RpNode *node, int kept)
{
	Candidate candidates[RP_MAX_MEMBERS] = {0};
	RpCaptureProgress capture = rp_capture_progress(node);
	bool is_stuck;
	bool postponed = false;

	candidates_read(node, kept, candidates);
	is_stuck = any_is_stuck(node, candidates);
	for (int slot = RP_SELF + 1; slot < node->nmembers; slot++)
	{
		const Candidate *candidate = &candidates[slot];
		int64 last_seq = (int64) rp_origin_progress(node, slot).applied_seq;

		if (!candidate->exists || (candidate->has_said && !candidate->all_have_said))
			continue;
		if ((!node->members[slot].is_done && (candidate->is_needed || is_stuck)) ||
			!rp_membership_is_free())
			postponed = true;
		else if (candidate->all_have_said)
			row_add(node, RP_MEMBERSHIP_RELEASE, slot, Max(capture.floor, capture.last_stamp));
		else
		{
			/* a node that has left, and asks later whether it may go, needs a freeze as proof */
			if (!node->any_evicted)
				row_add(node, RP_MEMBERSHIP_FREEZE, slot, last_seq);
			row_add(node, RP_MEMBERSHIP_DONE, slot, last_seq);
		}
	}
	return postponed;
}

bool
rp_release_follow(RpNode *node)
{
	int kept = kept_count(node);
	RpCatalog catalog;
	bool again;

	if (kept < 0)
		return false;
	if (rp_node_faults(node) != 0 || !membership_is_final(node))
		return true;
	StartTransactionCommand();
	rp_catalog_open(&catalog);
	again = !rp_own_lock_try(RP_LOCK_MEMBERS, RP_EXCLUSIVE) || !membership_is_final(node) ||
			rows_publish(node, kept);
	rp_catalog_close(&catalog);
	CommitTransactionCommand();
	return again;
}
