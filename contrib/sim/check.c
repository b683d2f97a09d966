/*
 * check.c
 *	  The invariants, checked after every step that could break one. The last checks of a run are in
 *	  check_end.c.
 *
 *	  winner		the row of a key has the state of the greatest applied version
 *	  divergence	in the end the tables of all members are equal, and have the greatest versions
 *	  exactly once	every member applies every transaction once, in the order of its origin
 *	  causal		no transaction is applied before its dependencies
 *	  deps			the dependencies of a transaction are what its node had applied, by its WAL
 *	  stamps		a transaction has a greater stamp than each applied version that it followed or
 *					could not see
 *	  stable		every member durably has what is called stable, and nothing arrives afterwards
 *					that has not seen it
 *	  tombstone		a tombstone is forgotten only when every member has it
 *	  dense, chain	the seqs of an origin have no gap, and are the same on all nodes
 *	  fork			no node ever stores two different batches with the same seqs of an origin
 *	  durable		a transaction that was acknowledged to a client is in the log once, and is
 *					never lost
 *	  stored		what a node has applied is in its logs, or returns to them when they are opened
 *	  copy			the copy of a joining node is exactly what its vector covers
 *	  leave			what a member commits after it has left is not applied
 *	  evict			no node stores transactions of an evicted node beyond the agreed end. If any
 *					remaining node has stored one before, all of them apply it, if this is possible
 *	  held			no stamp is applied that is too far ahead
 *	  numbers		two nodes never use the same sequence numbers, unless the second one has seen
 *					everything that the first one did with them
 *	  conflict		only concurrent writes are reported as conflicts
 *	  slot			capture can continue after any crash
 *	  stuck			in the end everything is applied and stable
 */
#include "check.h"

#include <string.h>

#include "p2p_clock.h"

#include "evict.h"
#include "transaction.h"
#include "truth.h"
#include "world.h"

static void check_numbers(const Node *node, const Local *local);
static void check_keys(const Node *node, const Local *local, const char *when);
static void check_key(const Node *node, uint32_t table, uint32_t key, const char *when);

void
check_local_commit(Node *node, Local *local)
{
	local->above_applied = node->wal_greatest;
	local->above_begun = 0;
	for (uint32_t t = 0; t < NTABLES; t++)
	{
		for (uint32_t k = 0; k < MAX_KEYS; k++)
		{
			if (local_touches(local, t, k) && local->above_begun < node->shared.begun[t][k])
				local->above_begun = node->shared.begun[t][k];
		}
	}
}

/*
 * A node stores a batch, durably or not. From now on there must be no other batch with these seqs.
 */
static void
check_fork(const Node *node, const Batch *batch)
{
	for (uint32_t i = 0; i < batch->count; i++)
	{
		Captured *t = batch->transactions[i];
		uint32_t n = world.nknown[batch->origin];

		if (t->seq > n + 1)
			violation("dense: node %u stores seq %u of node %u, anybody has %u", node->index,
					  t->seq, batch->origin, n);
		if (t->seq <= n)
		{
			const Batch *known = world.batches[batch->origin][t->seq - 1];

			if (memcmp(known->hash, batch->hash, P2P_HASH_SIZE) != 0)
				violation(
					"fork: seq %u of node %u comes in %u..%u with stamp %ld on node %u, before in "
					"%u..%u with stamp %ld",
					t->seq, batch->origin, (uint32_t) batch->span.first_seq,
					(uint32_t) batch->span.last_seq, (long) t->stamp, node->index,
					(uint32_t) known->span.first_seq, (uint32_t) known->span.last_seq,
					(long) world.known[batch->origin][t->seq - 1]->stamp);
			continue;
		}
		world.known[batch->origin][n] = t;
		world.batches[batch->origin][n] = batch;
		world.nknown[batch->origin]++;
	}
}

void
check_register(const Node *node, const Batch *batch)
{
	uint32_t origin = node->index;

	check_fork(node, batch);
	for (uint32_t i = 0; i < batch->count; i++)
	{
		Captured *t = batch->transactions[i];
		Local *local = t->local;
		uint32_t n = world.nregistered[origin];

		if (t->seq <= n)
			continue;
		if (t->seq != n + 1)
			violation("dense: node %u makes seq %u durable after %u", origin, t->seq, n);
		if (local->lost || !local->flushed)
			violation("durable: seq %u of node %u was lost in a crash", t->seq, origin);
		if (local->registered)
			violation("exactly once: local %u of node %u has seqs %u and %u", local->number, origin,
					  (uint32_t) local->version.dot.seq, t->seq);
		if (local->ordinal != t->seq)
			violation("durable: seq %u of node %u is its commit number %u", t->seq, origin,
					  local->ordinal);
		for (uint32_t j = 0; j < world.nnodes; j++)
		{
			if (vector_seq(t->deps, j) != local->past[j])
				violation(
					"deps: seq %u of node %u names seq %u of node %u, its node had applied %u",
					t->seq, origin, vector_seq(t->deps, j), j, local->past[j]);
		}
		if (n > 0 && world.registered[origin][n - 1]->stamp >= t->stamp)
			violation("stamps: seq %u of node %u is not later than the one before", t->seq, origin);
		if (t->stamp <= local->above_applied)
			violation(
				"stamps: seq %u of node %u has stamp %ld, but was committed after %ld was applied",
				t->seq, origin, (long) t->stamp, (long) local->above_applied);
		if (t->stamp <= local->above_begun)
			violation(
				"stamps: seq %u of node %u has stamp %ld, but a look-up with %ld did not see it",
				t->seq, origin, (long) t->stamp, (long) local->above_begun);
		local->registered = true;
		local->version.stamp = t->stamp;
		local->version.dot.origin = world.origins[origin];
		local->version.dot.seq = t->seq;
		world.registered[origin][world.nregistered[origin]++] = t;
	}
}

void
check_batch_taken(const Node *node, const Batch *batch)
{
	check_fork(node, batch);
	for (uint32_t i = 0; i < batch->count; i++)
	{
		const Captured *t = batch->transactions[i];

		if (t->local->lost || !t->local->flushed)
			violation("chain: node %u stores a seq %u of node %u that its origin has lost",
					  node->index, t->seq, batch->origin);
		t->local->is_out = true;
		t->local->version.stamp = t->stamp;
		t->local->version.dot.origin = world.origins[batch->origin];
		t->local->version.dot.seq = t->seq;
		/* it can have been under way when its origin crashed, and forgot the version */
		top_raise(&world.nodes[batch->origin], t->local);
	}
}

void
check_stored(const Node *node, uint32_t origin, uint32_t applied)
{
	if (applied > node->logs[origin].cursor.seq && applied > node->disk.required[origin])
		violation("stored: node %u has applied seq %u of node %u, its log ends with %u",
				  node->index, applied, origin, (uint32_t) node->logs[origin].cursor.seq);
}

void
check_progress(const Node *node, uint32_t origin, uint32_t seq)
{
	if (node->wal_vector[origin] + 1 != seq)
		violation("exactly once: node %u applies seq %u of node %u after seq %u", node->index, seq,
				  origin, node->wal_vector[origin]);
}

void
check_applied(Node *node, Captured *t)
{
	uint32_t origin = t->local->origin;

	if (t->seq > left_at(origin))
		violation("leave: node %u applies seq %u of node %u, which left with seq %u", node->index,
				  t->seq, origin, left_at(origin));
	for (uint32_t i = 0; i < world.nnodes; i++)
	{
		if (i != origin && t->local->past[i] > node->wal_vector[i])
			violation(
				"causal: node %u applies seq %u of node %u before seq %u of node %u, which it "
				"depends on",
				node->index, t->seq, origin, t->local->past[i], i);
		if (i != origin && t->local->past[i] < node->shared.stable[i])
			violation(
				"stable: on node %u seq %u of node %u is stable, but seq %u of node %u arrives and "
				"has seen only %u",
				node->index, node->shared.stable[i], i, t->seq, origin, t->local->past[i]);
	}
	if (t->seq <= node->shared.stable[origin])
		violation("stable: on node %u seq %u of node %u is stable before it is applied",
				  node->index, t->seq, origin);
	check_numbers(node, t->local);
	check_keys(node, t->local, "after an apply");
}

/* Do two transactions use a common sequence number? */
static bool
locals_share_numbers(const Local *a, const Local *b)
{
	uint32_t step = a->step < b->step ? a->step : b->step;

	return step != 0 && a->first_number % step == b->first_number % step;
}

/*
 * Does a node no longer belong to the group? Then the members may have given its numbers to others.
 */
static bool
is_outside(const Node *node)
{
	return is_evicted(node->index) || left_at(node->index) != UINT32_MAX || admission_is_lost(node);
}

/*
 * Check a transaction against those of other nodes that are applied here and that it has not seen.
 */
static void
check_numbers(const Node *node, const Local *local)
{
	for (uint32_t i = 0; i < world.nnodes; i++)
	{
		uint32_t last = i == node->index ? node->shared.captured[i] : node->wal_vector[i];

		if (last > world.nknown[i])
			last = world.nknown[i];
		for (uint32_t seq = local->past[i] + 1; i != local->origin && seq <= last; seq++)
		{
			if (locals_share_numbers(local, world.known[i][seq - 1]->local) && !is_outside(node))
				violation(
					"numbers: nodes %u and %u both use number %u, without knowing: seq %u of node "
					"%u",
					local->origin, i, local->first_number, seq, i);
		}
	}
}

void
check_captured(Node *node, Local *local)
{
	top_raise(node, local);
	check_keys(node, local, "after a capture");
}

/* Check all keys of a transaction. */
static void
check_keys(const Node *node, const Local *local, const char *when)
{
	for (uint32_t table = 0; table < NTABLES; table++)
	{
		for (uint32_t k = 0; k < MAX_KEYS; k++)
		{
			if (local_touches(local, table, k))
				check_key(node, table, k, when);
		}
	}
}

/* Return whether a local commit has changed this key and capture has not read it. */
static bool
key_is_unread(const Node *node, uint32_t table, uint32_t key)
{
	for (uint32_t i = node->disk.position.there ? node->disk.position.lsn : 0; i < node->nwal; i++)
	{
		const Wal *record = &node->wal[i];

		if (record->kind == WAL_LOCAL && record->local->version.stamp == 0 &&
			local_touches(record->local, table, key))
			return true;
	}
	return false;
}

/* The row of a key must have the state of its greatest applied version. */
static void
check_key(const Node *node, uint32_t table, uint32_t key, const char *when)
{
	const Row *row = &node->cells[table][key].row;
	const Local *top = node->top[table][key];
	bool exists = false;
	uint32_t value = 0;

	if (node->cells[table][key].locked_by != 0 || top == NULL || key_is_unread(node, table, key))
		return; /* a commit is not visible yet, or has no stamp */
	(void) local_result(top, table, key, &exists, &value);
	if (exists == row->exists && (!exists || value == row->value))
		return;
	violation(
		"winner: on node %u %s key %u.%u is %s, but the greatest version there, local %u (node %u, "
		"seq %u, stamp %ld), is %s (row there: local %u)",
		node->index, when, table, key, row->exists ? "a row" : "no row", top->number, top->origin,
		(uint32_t) top->version.dot.seq, (long) top->version.stamp, exists ? "a row" : "a delete",
		row->exists ? row->truth->number : 0);
}

void
check_conflict(const Node *node, const Captured *t, const P2pVersion *other)
{
	uint32_t origin = other->dot.origin.id.bytes[0] - 1u;

	world.conflicts++;
	if (origin == t->local->origin || t->local->past[origin] >= other->dot.seq)
		violation(
			"conflict: node %u reports one between seq %u of node %u and seq %u of node %u, which "
			"it had seen",
			node->index, t->seq, t->local->origin, (uint32_t) other->dot.seq, origin);
}

/* Return what a node would have after a crash at this moment. */
static const uint32_t *
durable_vector(const Node *node)
{
	return node->flushed > 0 ? node->wal[node->flushed - 1].vector : node->base_vector;
}

void
check_stable(const Node *node, const P2pVector *stable)
{
	for (uint32_t m = 0; m < world.nnodes; m++)
	{
		const Node *member = &world.nodes[m];
		const uint32_t *durable;

		if (node->catalog.members[m] != MEMBER_ADMITTED || member->status >= STATUS_GONE)
			continue;
		durable = durable_vector(member);
		for (uint32_t i = 0; i < stable->count; i++)
		{
			uint32_t origin = stable->entries[i].origin.id.bytes[0] - 1u;
			uint32_t seq = (uint32_t) stable->entries[i].seq;

			if (durable[origin] < seq)
				violation(
					"stable: node %u takes seq %u of node %u for stable, member %u has applied %u "
					"for sure",
					node->index, seq, origin, m, durable[origin]);
		}
	}
}

void
check_dropped(const Node *node, const P2pVersion *version)
{
	uint32_t origin = version->dot.origin.id.bytes[0] - 1u;

	for (uint32_t m = 0; m < world.nnodes; m++)
	{
		/* a node that has not copied yet will copy the result of this delete */
		if (node->catalog.members[m] == MEMBER_ADMITTED && world.nodes[m].status < STATUS_GONE &&
			world.nodes[m].status != STATUS_JOINING &&
			durable_vector(&world.nodes[m])[origin] < version->dot.seq)
			violation("tombstone: node %u drops that of seq %u of node %u, which member %u has not "
					  "applied",
					  node->index, (uint32_t) version->dot.seq, origin, m);
	}
}

void
check_held(const Node *node, P2pStamp stamp)
{
	P2pStamp now = node_clock(node) + node->shared.group_offset;

	if (p2p_clock_too_far_ahead(stamp, now, world.profile.max_skew_us) &&
		p2p_clock_too_far_ahead(stamp, node->shared.own_time, world.profile.max_skew_us))
		violation("held: node %u applies stamp %ld at %ld", node->index, (long) stamp, (long) now);
}

void
check_copy(const Node *node)
{
	for (uint32_t i = 0; i < world.nnodes; i++)
	{
		if (node->join.vector[i] > world.nknown[i])
			violation("copy: node %u copies seq %u of node %u, which nobody has", node->index,
					  node->join.vector[i], i);
	}
	for (uint32_t t = 0; t < NTABLES; t++)
	{
		for (uint32_t k = 0; k < MAX_KEYS; k++)
			check_key(node, t, k, "after the copy");
	}
}

void
check_cut(const Node *node, const Batch *batch)
{
	uint64_t cuts[MAX_NODES];

	if (node->shared.catalog.members[batch->origin] == MEMBER_EVICTED &&
		evictions_are_final(node) && evict_cuts(node, cuts) &&
		batch->span.last_seq > cuts[batch->origin])
		violation("evict: node %u stores seq %u of node %u, which ended at %u", node->index,
				  (uint32_t) batch->span.last_seq, batch->origin, (uint32_t) cuts[batch->origin]);
}
