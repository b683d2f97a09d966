/*
 * node.c
 *	  The life of a node: it starts, and it crashes, often at a chosen moment.
 *
 * A crash of the server keeps everything that was written to files. A crash of the machine loses
 * what was not synced. For the version index it loses single entries at random, since the system
 * may have written back some of its pages. After a crash the node assigns xids again, from the
 * first one that no flushed record contains.
 */
#include "node.h"

#include <string.h>

#include "p2p_cursor.h"

#include "apply.h"
#include "capture.h"
#include "gossip.h"
#include "log.h"
#include "log_open.h"
#include "members.h"
#include "random.h"
#include "transaction.h"
#include "truth.h"
#include "world.h"

static bool capture_is_overtaken(const Node *node);
static bool wal_is_ahead_of_logs(const Node *node);

void
node_init(Node *node, uint32_t index, uint8_t status)
{
	for (uint32_t i = 0; i < node->nversions; i++)
		node->versions[i].origin = NONE;
	for (uint32_t i = node->nversions; i < MAX_XIDS && node->nversions == 0; i++)
		node->versions[i].origin = NONE;
	node->nversions = 1;
	node->trimmed_xid = 0;
	node->index = (uint8_t) index;
	node->status = status;
	node->up = status != STATUS_UNBORN;
	node->life = 0;
	node->clock_offset = 0;
	node->clock_drift = 0;
	memset(node->cells, 0, sizeof(node->cells));
	memset(node->table_lock, 0, sizeof(node->table_lock));
	memset(&node->catalog, 0, sizeof(node->catalog));
	node->next_xid = 3;
	node->nwal = node->flushed = 0;
	for (uint32_t i = 0; i < MAX_NODES; i++)
	{
		Log *log = &node->logs[i];

		log->open = false;
		log->first = log->count = log->synced = 0;
		p2p_cursor_init(&log->cursor);
	}
	memset(&node->disk, 0, sizeof(node->disk));
	node->disk.next_xid = 3;
	node->disk.status = status;
	memset(&node->join, 0, sizeof(node->join));
	memset(node->sessions, 0, sizeof(node->sessions));
	node->nqueued = 0;
	memset(node->top, 0, sizeof(node->top));
	memset(node->base_top, 0, sizeof(node->base_top));
	memset(node->base_vector, 0, sizeof(node->base_vector));
	node->base_greatest = 0;
	memset(node->wal_vector, 0, sizeof(node->wal_vector));
	node->wal_greatest = 0;
	node->leave_barrier = 0;
	memset(node->leave_deps, 0, sizeof(node->leave_deps));
	node->armed = ARM_NONE;
	memset(node->paused, 0, sizeof(node->paused));
}

void
node_start(Node *node)
{
	TRACE("node %u starts", node->index);
	node->up = true;
	memset(&node->shared, 0, sizeof(node->shared));
	capture_stop(node);
	gossip_stop(node);
	apply_stop(node);
	node->leave_barrier = 0;
	memset(node->leave_deps, 0, sizeof(node->leave_deps));
	node->shared.wanted_generation = 1;
	members_load(node);
}

void
node_crash(Node *node, bool power)
{
	TRACE("node %u crashes%s: WAL %u of %u survives", node->index, power ? " (power)" : "",
		  node->flushed, node->nwal);
	for (uint32_t i = node->flushed; i < node->nwal; i++)
	{
		if (node->wal[i].kind == WAL_LOCAL)
			node->wal[i].local->lost = true;
	}
	node->up = false;
	node->armed = ARM_NONE;
	node->life++;
	node->nwal = node->flushed;
	node->next_xid = node->disk.next_xid;
	node->status = node->disk.status;
	memset(node->cells, 0, sizeof(node->cells));
	memset(node->table_lock, 0, sizeof(node->table_lock));
	for (uint32_t t = 0; t < NTABLES; t++)
	{
		for (uint32_t k = 0; k < MAX_KEYS; k++)
			node->cells[t][k].row = node->disk.rows[t][k];
	}
	node->catalog = node->disk.catalog;
	memset(node->sessions, 0, sizeof(node->sessions));
	node->nqueued = 0;
	memcpy(node->wal_vector, node->nwal > 0 ? node->wal[node->nwal - 1].vector : node->base_vector,
		   sizeof(node->wal_vector));
	node->wal_greatest = node->nwal > 0 ? node->wal[node->nwal - 1].greatest : node->base_greatest;
	log_recover(node, power);
	for (uint32_t i = 0; power && i < node->nversions; i++)
	{
		if (!node->versions[i].synced && random_chance(&node->random, 50))
			node->versions[i].origin = NONE;
	}
	if (node->join.stage != JOIN_DONE && node->join.stage != JOIN_NONE)
		node->join.stage = JOIN_CONNECTS;
	tops_rebuild(node);
}

bool
node_crash_is_due(const Node *node)
{
	switch (node->armed)
	{
		case ARM_CAPTURED:
			return node->capture.stage == CAPTURE_READS && node->capture.nbody > 0;
		case ARM_APPENDED:
			return node->capture.stage == CAPTURE_APPENDED;
		case ARM_SYNCED:
			return node->capture.stage == CAPTURE_SYNCED && node->capture.npending > 0;
		case ARM_APPLIED:
			return node->nwal > node->flushed && node->wal[node->nwal - 1].kind == WAL_REMOTE;
		case ARM_STORED:
			return node->gossip.dirty;
		case ARM_APPLYING:
			return node->apply.stage == APPLY_WORKS && node->apply.subop > 0;
		case ARM_COPYING:
			return node->join.stage == JOIN_COPIES || node->join.stage == JOIN_READ;
		case ARM_OVERTAKEN:
			return capture_is_overtaken(node);
		case ARM_OUT:
			return node->capture.stage == CAPTURE_APPENDED &&
				   world.nknown[node->index] > world.nregistered[node->index] &&
				   world.tick > node->capture.appended_tick + node->armed_ticks % 256;
		case ARM_NOTED:
			return wal_is_ahead_of_logs(node) &&
				   world.tick > node->gossip.dirty_since + node->armed_ticks % 128;
		default:
			return false;
	}
}

/*
 * Return whether capture has read a transaction that is not durable yet, while a greater version of
 * one of its keys was applied later and is durable.
 */
static bool
capture_is_overtaken(const Node *node)
{
	const Capture *c = &node->capture;
	const Wal *last = node->nwal > 0 ? &node->wal[node->nwal - 1] : NULL;

	if (last == NULL || last->kind != WAL_REMOTE || node->nwal != node->flushed ||
		c->stage == CAPTURE_DOWN || c->stage > CAPTURE_APPENDED)
		return false;
	for (uint32_t i = 0; i < c->npending; i++)
	{
		const Local *local = world.flushed[node->index][c->pending[i].seq - 1];

		if (!local->registered && local->version.stamp < last->stamp &&
			locals_meet(local, last->local))
			return true;
	}
	return false;
}

/*
 * Return whether the flushed WAL has a transaction that was applied from a part of a log that can
 * still be lost.
 */
static bool
wal_is_ahead_of_logs(const Node *node)
{
	for (uint32_t i = node->flushed; i > 0 && i + node->armed_ticks % 16 >= node->flushed; i--)
	{
		const Wal *record = &node->wal[i - 1];

		if (record->kind == WAL_REMOTE && record->seq > log_synced_seq(&node->logs[record->origin]))
			return true;
	}
	return false;
}
