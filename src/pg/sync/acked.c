/*
 * acked.c
 *	  Which transactions of a node enough other members have acknowledged.
 *
 * Capture notes where in the WAL each of its batches begins (RpProgress.awaited), and the states of
 * the members say what they have stored and applied (RpContact.acks). replp2p.synchronous_nodes
 * decides how many of them count.
 *
 * A relay stores transactions, but does not apply them to tables. So it does not count for what
 * must be applied, unless it is named.
 *
 * A member counts only after it has joined, because its copy can take hours. After a restart of
 * this server, a member counts before it is heard. It may be down, and have nothing of what commits
 * here. Until the first other member of a new group has joined, commits there wait for nobody.
 * Otherwise a new group in one database would block the commits of all databases of the server.
 *
 * Called by release.c and by health checks.
 */
#include "postgres.h"

#include "storage/lwlock.h"
#include "utils/memutils.h"

#include "node/progress/contacts.h"
#include "node/progress/leadership.h"
#include "node/progress/progress.h"
#include "node/progress/sync_state.h"
#include "node/status/faults.h"
#include "support/atomic_max.h"
#include "support/quorum.h"
#include "support/settings.h"
#include "sync/acked.h"

/* The members that count, and what they have acknowledged. */
typedef struct Acks
{
	int n;
	int needed;
	int slots[RP_MAX_MEMBERS];
	uint64 seqs[RP_MAX_MEMBERS];
} Acks;

/* Return whether a member is known not to have joined yet. The caller holds RpContacts.lock. */
static bool
member_is_joining(const RpNode *node, int slot)
{
	const RpContact *contact = &node->contacts->members[slot];

	Assert(LWLockHeldByMe(&node->contacts->lock));
	return contact->heard_counter == 0 ? node->members[slot].newcomer
									   : contact->heard_phase == P2P_PHASE_JOINING;
}

/*
 * Return up to which seq a member acknowledges this node's transactions. The caller holds
 * RpContacts.lock and RpProgress.lock.
 */
static uint64
member_seq(const RpNode *node, int slot, RpAckKind kind)
{
	const P2pAcks *acks = &node->contacts->members[slot].acks;

	Assert(LWLockHeldByMe(&node->contacts->lock));
	Assert(LWLockHeldByMe(&node->progress->lock));
	if (kind == RP_ACK_STORED)
		return Max(acks->applied_seq, acks->stored_seq);
	if (acks->yields_to != 0)
		return Max(acks->applied_seq, p2p_awaited_yielded(&node->progress->awaited, acks->yields_to,
														  acks->stored_seq));
	return acks->applied_seq;
}

/* Return how many names replp2p.synchronous_nodes has, without this node's own. */
static int
names_count(const RpMember *self)
{
	const char *at = rp_synchronous_nodes;
	char name[NAMEDATALEN];
	int n = 0;

	while (rp_list_next(&at, name))
		n += strcmp(name, self->name) != 0;
	return n;
}

/* Read which members count, and what they have acknowledged. The caller holds RpNode.lock. */
static void
acks_read(RpNode *node, RpAckKind kind, const RpQuorum *quorum, Acks *acks)
{
	int candidates[RP_MAX_MEMBERS];
	int n = 0;

	Assert(LWLockHeldByMe(&node->lock));
	for (int slot = RP_SELF + 1; slot < node->nmembers; slot++)
	{
		const RpMember *member = &node->members[slot];

		if (member->status == RP_MEMBER_ADMITTED &&
			(quorum->kind == RP_QUORUM_NAMES
				 ? rp_list_has(rp_synchronous_nodes, member->name)
				 : kind == RP_ACK_STORED || member->role != RP_ROLE_RELAY))
			candidates[n++] = slot;
	}
	acks->n = 0;
	LWLockAcquire(&node->contacts->lock, LW_SHARED);
	LWLockAcquire(&node->progress->lock, LW_SHARED);
	for (int i = 0; i < n; i++)
	{
		if (member_is_joining(node, candidates[i]))
			continue;
		acks->slots[acks->n] = candidates[i];
		acks->seqs[acks->n++] = member_seq(node, candidates[i], kind);
	}
	LWLockRelease(&node->progress->lock);
	LWLockRelease(&node->contacts->lock);
	switch (quorum->kind)
	{
		case RP_QUORUM_NUMBER:
			acks->needed = quorum->number;
			break;
		case RP_QUORUM_MAJORITY:
			acks->needed = (acks->n + 1) / 2; /* this node is the other half */
			break;
		case RP_QUORUM_ALL:
			acks->needed = acks->n;
			break;
		case RP_QUORUM_NAMES:
			/* two members can have the same name, and then both count */
			acks->needed = Max(names_count(&node->members[RP_SELF]), acks->n);
			break;
	}
}

/*
 * Has another member ever joined? A former one counts: the group of this node is then not new, and
 * has lost what its commits wait for. The caller holds RpNode.lock.
 */
static bool
any_has_joined(RpNode *node)
{
	bool any = false;

	LWLockAcquire(&node->contacts->lock, LW_SHARED);
	for (int slot = RP_SELF + 1; slot < node->nmembers && !any; slot++)
	{
		const RpMember *member = &node->members[slot];

		any = member->status != RP_MEMBER_FREE &&
			  (member->status != RP_MEMBER_ADMITTED || !member_is_joining(node, slot));
	}
	LWLockRelease(&node->contacts->lock);
	return any;
}

/* Do commits in the database of a node concern other members? The caller holds RpNode.lock. */
static bool
has_followers(RpNode *node)
{
	Assert(LWLockHeldByMe(&node->lock));
	switch (node->status)
	{
		case RP_NODE_NONE:
			return node->resumed; /* what it is will be known soon */
		case RP_NODE_CREATING:
		case RP_NODE_JOINING:
		case RP_NODE_GONE:
			return false;
		case RP_NODE_ACTIVE:
			return any_has_joined(node);
		case RP_NODE_CATCHUP:
		case RP_NODE_REWINDING:
		case RP_NODE_LEAVING:
		case RP_NODE_EVICTED:
			return true;
	}
	return true;
}

XLogRecPtr
rp_acked_lsn(RpNode *node, RpAckKind kind, XLogRecPtr flushed)
{
	static P2pAwaitedTarget *targets = NULL; /* by node and kind */
	XLogRecPtr lsn = flushed;
	bool has_not_begun = false; /* capture has not read anything since the start */
	RpQuorum quorum;
	Acks acks;

	if (targets == NULL)
		targets = MemoryContextAllocZero(TopMemoryContext, rp_shared->max_nodes * RP_ACK_KINDS *
															   sizeof(P2pAwaitedTarget));
	if (rp_quorum_parse(rp_synchronous_nodes, &quorum) != NULL)
		return InvalidXLogRecPtr;
	LWLockAcquire(&node->lock, LW_SHARED);
	if (has_followers(node))
	{
		P2pAwaitedTarget *target = &targets[(node - rp_shared->nodes) * RP_ACK_KINDS + kind];
		uint64 acked;

		acks_read(node, kind, &quorum, &acks);
		acked = p2p_awaited_quorum(acks.seqs, acks.n, acks.needed);
		LWLockAcquire(&node->progress->lock, LW_SHARED);
		lsn = p2p_awaited_reached(&node->progress->awaited, target, acked,
								  node->progress->capture.captured_lsn);
		has_not_begun = XLogRecPtrIsInvalid(node->progress->capture.captured_lsn);
		LWLockRelease(&node->progress->lock);
	}
	LWLockRelease(&node->lock);
	/* a node that has lost its slot or its files refuses writes, and delays no commit */
	if (has_not_begun && rp_node_faults(node) != 0)
		return flushed;
	return Min(lsn, flushed);
}

bool
rp_acked_needs_relays(RpNode *node, RpAckKind kind)
{
	int connected = 0;
	bool any_unlinked = false;
	RpQuorum quorum;
	Acks acks;

	if (rp_quorum_parse(rp_synchronous_nodes, &quorum) != NULL)
		return false;
	LWLockAcquire(&node->lock, LW_SHARED);
	acks_read(node, kind, &quorum, &acks);
	for (int i = 0; i < acks.n; i++)
	{
		connected += ((volatile RpContact *) &node->contacts->members[acks.slots[i]])->connected;
		any_unlinked |= node->members[acks.slots[i]].linkage == RP_LINKAGE_NONE;
	}
	LWLockRelease(&node->lock);
	return any_unlinked && connected < acks.needed;
}

/* Append what commits lack, if these members have not acknowledged all up to last_seq. */
static void
lacking_write(const RpNode *node, const Acks *acks, uint64 last_seq, bool captured, StringInfo out)
{
	int acked = 0;

	for (int i = 0; i < acks->n; i++)
		acked += acks->seqs[i] >= last_seq;
	if (acked >= acks->needed && captured)
		return;
	appendStringInfo(out, "%s%d of %d nodes", out->len > 0 ? "; " : "", Min(acked, acks->needed),
					 acks->needed);
	if (!captured)
		appendStringInfoString(out, "; the capture worker has not read all commits");
	for (int i = 0, n = 0; i < acks->n && acked < acks->needed; i++)
	{
		if (acks->seqs[i] < last_seq)
			appendStringInfo(out, "%s\"%s\"", n++ == 0 ? "; missing: " : ", ",
							 node->members[acks->slots[i]].name);
	}
}

void
rp_acked_explain(RpNode *node, RpAckKind kind, XLogRecPtr awaited, StringInfo out)
{
	RpQuorum quorum;
	Acks acks;
	uint64 last_seq;
	bool captured;

	if (rp_quorum_parse(rp_synchronous_nodes, &quorum) != NULL)
		return;
	LWLockAcquire(&node->lock, LW_SHARED);
	if (has_followers(node))
	{
		acks_read(node, kind, &quorum, &acks);
		LWLockAcquire(&node->progress->lock, LW_SHARED);
		last_seq = node->progress->awaited.last_seq;
		captured = node->progress->capture.captured_lsn >= awaited;
		LWLockRelease(&node->progress->lock);
		lacking_write(node, &acks, last_seq, captured, out);
	}
	LWLockRelease(&node->lock);
}

bool
rp_acked_is_impossible(RpNode *node, RpAckKind kind, int *needed, int *others)
{
	RpQuorum quorum;
	Acks acks;
	bool impossible;

	if (rp_quorum_parse(rp_synchronous_nodes, &quorum) != NULL)
		return false;
	LWLockAcquire(&node->lock, LW_SHARED);
	acks_read(node, kind, &quorum, &acks);
	*needed = acks.needed;
	*others = acks.n;
	impossible = acks.needed > acks.n && has_followers(node);
	LWLockRelease(&node->lock);
	return impossible;
}

int
rp_acked_votes(RpNode *node, RpAckKind kind, int *votes)
{
	RpQuorum quorum;
	Acks acks = {0};

	if (rp_quorum_parse(rp_synchronous_nodes, &quorum) != NULL)
		return 0;
	LWLockAcquire(&node->lock, LW_SHARED);
	if (has_followers(node))
		acks_read(node, kind, &quorum, &acks);
	LWLockRelease(&node->lock);
	for (int i = 0; i < acks.n; i++)
		votes[acks.slots[i]] = 1;
	return acks.needed;
}

XLogRecPtr
rp_chosen_lsn(RpNode *node)
{
	static P2pAwaitedTarget *targets = NULL; /* by node */
	uint64 chosen = rp_chosen_seq(node);
	XLogRecPtr lsn;

	if (targets == NULL)
		targets = MemoryContextAllocZero(TopMemoryContext,
										 rp_shared->max_nodes * sizeof(P2pAwaitedTarget));
	LWLockAcquire(&node->progress->lock, LW_SHARED);
	/* the transactions after the last one of a client need no majority */
	lsn = p2p_awaited_reached(&node->progress->awaited, &targets[node - rp_shared->nodes],
							  chosen >= node->progress->capture.led_seq ? PG_UINT64_MAX : chosen,
							  node->progress->capture.captured_lsn);
	LWLockRelease(&node->progress->lock);
	rp_atomic_raise(&node->leadership->chosen_lsn, lsn);
	return lsn;
}
