/*
 * join.c
 *	  The model of how members join: src/pg/join/worker/join.c, src/pg/join/worker/copy.c,
 *	  src/pg/join/admission/admission.c and src/pg/transfer/snapshot.c.
 *
 *	  connects -> admitted -> snapshot -> copies -> read -> done
 *	      ^__________|___________|__________|  the sponsor is gone, or its snapshot has no vector
 *
 * The admission is a transaction in the stream of the sponsor, and comes first. The snapshot is a
 * set of xids. Its vector is found by the same steps as in the server.
 */
#include "join.h"

#include <string.h>

#include "p2p_clock.h"

#include "check.h"
#include "client.h"
#include "members.h"
#include "node.h"
#include "numbers.h"
#include "plants.h"
#include "random.h"
#include "truth.h"
#include "versions.h"
#include "wal.h"
#include "world.h"

static bool sponsor_is_there(const Node *node, const Node *sponsor);
static void sponsor_admit(Node *node, Node *sponsor);
static void snapshot_take(Node *node, Node *sponsor);
static bool snapshot_vector_find(Join *join, const Node *sponsor);
static void copy_announce(Node *node);
static void copy_commit(Node *node);
static bool join_catch_up(Node *node);

void
join_begin(uint32_t sponsor)
{
	Node *node;

	if (world.nnodes == MAX_NODES || world.nodes[sponsor].status != STATUS_ACTIVE)
		return;
	node = &world.nodes[world.nnodes];
	node_init(node, world.nnodes++, STATUS_JOINING);
	node->clock_offset = random_chance(&node->random, 50)
							 ? 0
							 : (int64_t) random_below(&node->random, 2000000) - 1000000;
	node->join.stage = JOIN_CONNECTS;
	node->join.sponsor = (uint8_t) sponsor;
	node_start(node);
	TRACE("node %u wants to join by node %u", node->index, sponsor);
}

bool
join_step(Node *node)
{
	Join *join = &node->join;
	Node *sponsor = &world.nodes[join->sponsor];

	if (node->status == STATUS_CATCHUP)
		return join_catch_up(node);
	if (node->status != STATUS_JOINING || !node->shared.capture_ready)
		return false;
	if (join->stage < JOIN_READ && !sponsor_is_there(node, sponsor))
	{
		join->stage = JOIN_CONNECTS;
		join->xid = 0;
		return false;
	}
	switch ((JoinStage) join->stage)
	{
		case JOIN_NONE:
		case JOIN_DONE:
			return false;
		case JOIN_CONNECTS:
			sponsor_admit(node, sponsor);
			return true;
		case JOIN_ADMITTED:
			if (sponsor->shared.captured_lsn < join->barrier)
				return false;
			members_load(sponsor);
			snapshot_take(node, sponsor);
			return true;
		case JOIN_SNAPSHOT:
			if (sponsor->shared.captured_lsn < join->barrier)
				return false;
			join->stage = snapshot_vector_find(join, sponsor) ? JOIN_COPIES : JOIN_ADMITTED;
			join->wait = world.tick + random_below(&node->random, 300);
			return true;
		case JOIN_COPIES:
			if (world.tick < join->wait)
				return false;
			copy_announce(node);
			return true;
		case JOIN_READ:
			if (node->shared.captured_lsn < join->barrier)
				return false;
			copy_commit(node);
			return true;
	}
	return false;
}

/* Return whether a session with the sponsor is possible, and is still the same session. */
static bool
sponsor_is_there(const Node *node, const Node *sponsor)
{
	return sponsor->up && sponsor->status == STATUS_ACTIVE && sponsor->shared.capture_ready &&
		   !world.cut[node->index][sponsor->index] && !world.cut[sponsor->index][node->index] &&
		   (node->join.stage == JOIN_CONNECTS || node->join.sponsor_life == sponsor->life);
}

/* Commit the admission on the sponsor, which gives the node some of its sequence numbers. */
static void
admission_commit(const Node *node, Node *sponsor)
{
	Op op = {.kind = OP_ADMIT, .key = node->index, .numbers = numbers_share(sponsor)};

	(void) local_commit(sponsor, &op, 1);
}

/* Admit a node on its sponsor, and write a barrier after that. */
static void
sponsor_admit(Node *node, Node *sponsor)
{
	if (sponsor->catalog.members[node->index] > MEMBER_ADMITTED)
	{
		member_stop(node, "by its sponsor");
		return;
	}
	if (sponsor->catalog.members[node->index] == MEMBER_FREE && !PLANTED(late_admission))
	{
		if (numbers_request(sponsor))
			return;
		admission_commit(node, sponsor);
	}
	node->join.sponsor_life = sponsor->life;
	node->join.barrier = wal_barrier(sponsor);
	node->join.stage = JOIN_ADMITTED;
}

/* Take a snapshot of the sponsor with its rows, and write a barrier after it. */
static void
snapshot_take(Node *node, Node *sponsor)
{
	Join *join = &node->join;

	join->nrunning = 0;
	for (uint32_t i = 0; i < MAX_SESSIONS; i++)
	{
		if (sponsor->sessions[i].phase != SESSION_FREE && sponsor->sessions[i].xid != 0)
			join->running[join->nrunning++] = sponsor->sessions[i].xid;
	}
	if (sponsor->apply.stage == APPLY_WORKS)
		join->running[join->nrunning++] = sponsor->apply.xid;
	join->xmin = xid_oldest_running(sponsor);
	join->xmax = sponsor->next_xid;
	for (uint32_t i = 0; i < NTABLES * MAX_KEYS; i++)
		join->rows[i / MAX_KEYS][i % MAX_KEYS] = sponsor->cells[i / MAX_KEYS][i % MAX_KEYS].row;
	join->catalog = sponsor->catalog;
	join->barrier = wal_barrier(sponsor);
	join->stage = JOIN_SNAPSHOT;
}

static bool
snapshot_sees(const Join *join, uint32_t xid)
{
	if (xid >= join->xmax)
		return false;
	for (uint32_t i = 0; i < join->nrunning; i++)
	{
		if (join->running[i] == xid)
			return false;
	}
	return true;
}

/*
 * Find the vector of exactly what the snapshot sees. Return false if there is none (steps 3 to 5 in
 * src/pg/transfer/snapshot.c).
 */
static bool
snapshot_vector_find(Join *join, const Node *sponsor)
{
	const Shared *shared = &sponsor->shared;
	uint32_t first_unseen[MAX_NODES] = {0};
	uint32_t unseen[MAX_NODES] = {0};
	static bool is_unseen[MAX_NODES][MAX_SEQ];
	bool unclean = false;

	join->stamp = shared->last_stamp > shared->floor ? shared->last_stamp : shared->floor;
	if (p2p_clock_too_far_ahead(join->stamp, node_clock(sponsor) + shared->group_offset,
								world.profile.max_skew_us))
		return false;
	memset(is_unseen, 0, sizeof(is_unseen));
	for (uint32_t pass = 0; pass < 2; pass++)
	{
		for (uint32_t xid = join->xmin; xid < sponsor->next_xid && xid < sponsor->nversions; xid++)
		{
			const VersionEntry *entry = &sponsor->versions[xid];
			uint32_t o = entry->origin;

			if (o >= MAX_NODES || entry->seq > shared->captured[o])
				continue;
			if (pass == 0)
			{
				if (!snapshot_sees(join, xid) &&
					(first_unseen[o] == 0 || first_unseen[o] > entry->seq))
					first_unseen[o] = entry->seq;
			}
			else if (first_unseen[o] != 0 && entry->seq >= first_unseen[o])
			{
				if (snapshot_sees(join, xid))
					unclean |= o == sponsor->index;
				else if (!is_unseen[o][entry->seq])
				{
					is_unseen[o][entry->seq] = true;
					unseen[o]++;
				}
			}
		}
	}
	for (uint32_t i = 0; i < world.nnodes; i++)
	{
		join->vector[i] = first_unseen[i] != 0 ? first_unseen[i] - 1 : shared->captured[i];
		if (first_unseen[i] != 0 && unseen[i] != shared->captured[i] - first_unseen[i] + 1)
			unclean = true;
		if (PLANTED(snapshot_vector))
			join->vector[i] = shared->captured[i];
	}
	return !unclean || PLANTED(snapshot_vector);
}

/*
 * Publish the members and required seqs to capture. Capture must read them before the commit of the
 * copy, which raises the floor.
 */
static void
copy_announce(Node *node)
{
	Join *join = &node->join;

	join->xid = node->next_xid++;
	versions_put(node, join->xid, COPIED, 1, 1);
	node->versions[join->xid].synced = true;
	node->shared.catalog = join->catalog;
	memcpy(node->shared.required, join->vector, sizeof(join->vector));
	join->barrier = wal_barrier(node);
	join->stage = JOIN_READ;
}

/* Commit the copy. */
static void
copy_commit(Node *node)
{
	Join *join = &node->join;
	Wal record = {.kind = WAL_COPY,
				  .xid = join->xid,
				  .stamp = join->stamp,
				  .time = node_clock(node)};

	if (PLANTED(late_admission))
	{
		Node *sponsor = &world.nodes[join->sponsor];

		join->catalog.members[node->index] = MEMBER_ADMITTED;
		if (sponsor->catalog.members[node->index] == MEMBER_FREE && sponsor->up)
			admission_commit(node, sponsor);
	}
	for (uint32_t t = 0; t < NTABLES; t++)
	{
		for (uint32_t k = 0; k < MAX_KEYS; k++)
		{
			join->rows[t][k].xid = join->xid;
			node->disk.rows[t][k] = node->cells[t][k].row = join->rows[t][k];
			winner_find(t, k, join->vector, &node->base_top[t][k]);
		}
	}
	memcpy(node->top, node->base_top, sizeof(node->top));
	for (uint32_t i = 0; i < world.nnodes; i++)
	{
		uint32_t seq = join->vector[i];

		node->base_vector[i] = node->wal_vector[i] = seq;
		if (seq > 0 && node->base_greatest < world.known[i][seq - 1]->stamp)
			node->base_greatest = world.known[i][seq - 1]->stamp;
	}
	node->wal_greatest = node->base_greatest;
	node->catalog = node->disk.catalog = join->catalog;
	memcpy(node->disk.required, join->vector, sizeof(join->vector));
	node->disk.donor = join->sponsor;
	node->disk.status = node->status = STATUS_CATCHUP;
	(void) wal_insert(node, &record);
	wal_flush(node, node->nwal);
	node->shared.wanted_generation++;
	join->stage = JOIN_DONE;
	TRACE("node %u has copied node %u", node->index, join->sponsor);
	check_copy(node);
}

/* Become active when apply runs, which means that the logs cover the copy. */
static bool
join_catch_up(Node *node)
{
	if (node->apply.stage < APPLY_IDLE || !random_chance(&node->random, 10))
		return false;
	node->status = node->disk.status = STATUS_ACTIVE;
	TRACE("node %u is active", node->index);
	return true;
}
