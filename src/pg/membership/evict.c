/*
 * evict.c
 *	  How a member carries out an eviction. core/p2p_evict.c has the rules and their proof.
 *
 * evict.h defines the terms. The steps, and the process that performs each:
 *
 *	  evict    evict_node() (sql/evict_node.c) inserts a row into replp2p.membership, as an
 *			   ordinary transaction of this node's stream.
 *	  close    Each member that applies this row sets the status to evicted (membership.c).
 *			   From then on exchange/exchange.c refuses the evicted node, member_states.c
 *			   ignores its states, and gossip closes the links to it.
 *	  freeze   Gossip publishes a freeze for each former member, evicted or left, once the
 *			   links are closed and the logs are flushed. All freezes that are due go into
 *			   one transaction. It is flushed before it becomes visible, because a crash
 *			   must not undo a freeze from which this node has already drawn conclusions.
 *	  cut      Each process that loads the membership computes the cuts from the freezes
 *			   (RpMember.left_seq).
 *	  final    Apply finds that nothing more of any evicted member can be applied, and sets
 *			   RpNode.final_generation. This is valid for the current membership only:
 *			   after a change of membership apply checks again.
 *	  forget   From then on stability.c ignores the evicted members.
 *
 * Meanwhile the evicted node's transactions are not held back. Members pull them from one another,
 * like those of any origin, and apply them.
 *
 * The evicted node learns of its eviction from the first member that it contacts and that has
 * published a freeze of it, or from the row itself. The member shows its signed freeze as proof.
 * The node then stops permanently: it sends, accepts and applies nothing. Capture continues to
 * write to the node's own log, so that no WAL is retained for it.
 */
#include "postgres.h"

#include "access/xact.h"
#include "utils/snapmgr.h"

#include "p2p_evict.h"

#include "membership/evict.h"
#include "membership/evict_cuts.h"
#include "membership/members.h"
#include "membership/membership.h"
#include "node/progress/progress.h"
#include "node/workers/worker.h"
#include "query/catalog.h"

/* Publish a freeze for one former member in this node's stream. Call in a transaction. */
static void
freeze_add(RpNode *node, const RpIdentity *me, int slot, uint64 seq)
{
	RpMembershipRow row;

	LWLockAcquire(&node->lock, LW_SHARED);
	rp_membership_row_begin(&row, RP_MEMBERSHIP_FREEZE, &node->members[slot]);
	LWLockRelease(&node->lock);
	row.frozen_seq = (int64) seq;
	rp_membership_add(node, me, &row);
	ereport(LOG, errmsg("froze the change log of former node \"%s\" at transaction " UINT64_FORMAT,
						row.name, seq));
}

/*
 * Describe all members for p2p_evict_freezes(): status, link, stored seq, and the freeze that this
 * node has published. Return their number. Call in a transaction.
 */
static int
closings_find(RpNode *node, const bool *closed, P2pClosing *nodes)
{
	RpCatalog catalog;
	RpFreezes freezes;
	int n;

	LWLockAcquire(&node->lock, LW_SHARED);
	n = node->nmembers;
	LWLockAcquire(&node->progress->lock, LW_SHARED);
	for (int slot = 0; slot < n; slot++)
	{
		nodes[slot].status = rp_evict_status_of(node->members[slot].status);
		nodes[slot].closed = slot != RP_SELF && closed[slot];
		nodes[slot].stored_seq = node->progress->origins[slot].stored_seq;
	}
	LWLockRelease(&node->progress->lock);
	LWLockRelease(&node->lock);

	rp_catalog_open(&catalog);
	rp_freezes_read(n, &freezes);
	for (int slot = 0; slot < n; slot++)
		nodes[slot].frozen =
			rp_frozen_seq(&freezes, RP_SELF, (uint32) slot, &nodes[slot].frozen_seq);
	rp_catalog_close(&catalog);
	return n;
}

/*
 * Return whether a freeze published now would cover everything of former members that is applied
 * here.
 *
 * A freeze must never state a lower seq than what is applied here, now or later. Otherwise the cut
 * may be at that seq: all other members end there, and only this node has more. This needs care
 * because apply also commits from batches that are written and not yet durable (wal/batch_note.c).
 * Such batches are covered as follows:
 *
 * - If this gossip worker wrote them, it has flushed them before the freeze. If it has not, this
 *   function returns false.
 * - If a former gossip worker wrote them, the log has been opened since then. Everything that the
 *   log had lost was put back from the WAL before gossip did anything else (gossip/pull_refill.c).
 *   Apply must read again what it had read before the opening and not noted in the WAL.
 *
 * One case remains: a disk has lost flushed data. Then the batches are pulled again from any member
 * that has them, and no freeze is published until that is done.
 *
 * Two kinds of transactions need not be stored here. Stable ones are applied on every member, so no
 * cut affects them. Those that only the copy of a join covers are also at its donor.
 */
static bool
applied_is_stored(RpNode *node)
{
	bool stored = true;

	LWLockAcquire(&node->lock, LW_SHARED);
	LWLockAcquire(&node->progress->lock, LW_SHARED);
	for (int slot = RP_SELF + 1; slot < node->nmembers && stored; slot++)
	{
		const RpMember *member = &node->members[slot];
		const RpOriginProgress *progress = &node->progress->origins[slot];

		if (member->status == RP_MEMBER_LEFT || member->status == RP_MEMBER_EVICTED)
			stored = progress->written_seq <= progress->stored_seq &&
					 progress->applied_seq <= Max(progress->stored_seq, Max(progress->required_seq,
																			progress->stable_seq));
	}
	LWLockRelease(&node->progress->lock);
	LWLockRelease(&node->lock);
	return stored;
}

bool
rp_evict_freeze(RpNode *node, const RpIdentity *me, const bool *closed)
{
	P2pClosing nodes[RP_MAX_MEMBERS] = {0};
	bool done = true;
	int n;

	Assert(rp_worker_is(RP_WORKER_GOSSIP) && !IsTransactionState());
	if (!applied_is_stored(node))
		return false;
	StartTransactionCommand();
	PushActiveSnapshot(GetTransactionSnapshot());
	n = closings_find(node, closed, nodes);
	if (p2p_evict_freezes(nodes, (uint32) n))
		done = rp_membership_is_free();
	for (int slot = 0; slot < n && done; slot++)
	{
		if (!nodes[slot].tell)
			continue;
		freeze_add(node, me, slot, nodes[slot].stored_seq);
		ForceSyncCommit();
	}
	PopActiveSnapshot();
	CommitTransactionCommand();
	return done;
}

/* Record that the present evictions are final. The caller holds node->lock exclusively. */
static void
final_note(RpNode *node)
{
	node->final_generation = node->loaded_generation;
	for (int slot = 0; slot < node->nmembers; slot++)
	{
		if (rp_member_is_former(&node->members[slot]))
			node->final_members[slot] = node->members[slot].origin;
	}
}

bool
rp_evictions_finalize(RpNode *node, const uint64 *applied, const P2pVector *const *next_deps)
{
	P2pEvicted evicted[RP_MAX_MEMBERS];
	int slots[RP_MAX_MEMBERS];
	uint64 generation;
	uint32 n = 0;
	bool known;

	Assert(rp_worker_is(RP_WORKER_APPLY));
	LWLockAcquire(&node->lock, LW_SHARED);
	generation = node->loaded_generation;
	known = !rp_evictions_are_final(node) && node->cuts_known;
	for (int slot = 0; slot < node->nmembers && known; slot++)
	{
		if (node->members[slot].status != RP_MEMBER_EVICTED)
			continue;
		evicted[n].origin = node->members[slot].origin;
		evicted[n].cut = node->members[slot].left_seq;
		slots[n++] = slot;
	}
	LWLockRelease(&node->lock);
	if (!known)
		return true; /* a change of membership causes another call */

	LWLockAcquire(&node->progress->lock, LW_SHARED);
	for (uint32 i = 0; i < n; i++)
	{
		uint64 durable = Min(applied[slots[i]], node->progress->origins[slots[i]].captured_seq);

		evicted[i].applied_seq = durable;
		evicted[i].next_deps = durable == applied[slots[i]] ? next_deps[slots[i]] : NULL;
	}
	LWLockRelease(&node->progress->lock);
	if (!p2p_evict_all_over(evicted, n))
		return false;

	LWLockAcquire(&node->lock, LW_EXCLUSIVE);
	if (generation == node->loaded_generation)
		final_note(node);
	LWLockRelease(&node->lock);
	rp_worker_wake(node, RP_WORKER_GOSSIP);
	return true;
}

bool
rp_evictions_were_final(const RpNode *node)
{
	bool are_final = true;

	for (int slot = 0; slot < node->nmembers; slot++)
	{
		if (rp_member_is_former(&node->members[slot]))
			are_final &= p2p_origin_equal(&node->final_members[slot], &node->members[slot].origin);
	}
	return are_final || rp_evictions_are_final(node);
}

void
rp_evict_self(RpNode *node, const char *teller)
{
	Assert(!IsTransactionState());
	if (rp_node_status(node) == RP_NODE_EVICTED)
		return;
	ereport(WARNING, errcode(ERRCODE_OBJECT_NOT_IN_PREREQUISITE_STATE),
			errmsg("this node was evicted from its replp2p group, according to node \"%s\"",
				   teller),
			errdetail("Changes that had not reached another node, and all later ones, remain "
					  "only in this database."),
			errhint(RP_EVICTED_HINT));
	rp_node_set_status(node, RP_NODE_EVICTED);
}
