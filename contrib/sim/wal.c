/*
 * wal.c
 *	  The WAL of a node, and what its commits do to tables and members.
 *
 * The WAL is an array of commit records, barriers and notes. LSN n is the end of record n - 1.
 * Records before the flush pointer survive a crash. Tables and members exist twice: in their
 * current state, and (disk) as the result of the flushed WAL, to which a crash returns.
 */
#include "wal.h"

#include <string.h>

#include "check.h"
#include "members.h"
#include "numbers_catalog.h"
#include "truth.h"
#include "world.h"

static void wal_record_to_disk(Node *node, const Wal *record);
static void effect_apply(const Effect *effect, uint32_t xid, Row *row, Catalog *catalog);

uint32_t
wal_insert(Node *node, const Wal *record)
{
	Wal *w = &node->wal[node->nwal];

	if (node->nwal == MAX_WAL)
		violation("limit: the WAL of node %u is full", node->index);
	*w = *record;
	if (w->kind == WAL_LOCAL)
	{
		Local *local = w->local;

		memcpy(local->past, node->wal_vector, sizeof(local->past));
		local->ordinal = ++node->wal_vector[node->index];
		check_local_commit(node, local);
		top_raise(node, local);
	}
	else if (w->kind == WAL_REMOTE)
	{
		check_progress(node, w->origin, w->seq);
		node->wal_vector[w->origin] = w->seq;
		if (w->stamp > node->wal_greatest)
			node->wal_greatest = w->stamp;
		top_raise(node, w->local);
	}
	memcpy(w->vector, node->wal_vector, sizeof(w->vector));
	w->greatest = node->wal_greatest;
	return ++node->nwal;
}

void
wal_flush(Node *node, uint32_t lsn)
{
	while (node->flushed < lsn)
		wal_record_to_disk(node, &node->wal[node->flushed++]);
}

uint32_t
wal_barrier(Node *node)
{
	Wal barrier = {.kind = WAL_BARRIER};
	uint32_t lsn = wal_insert(node, &barrier);

	wal_flush(node, lsn);
	return lsn;
}

/* Apply a flushed record to the disk. */
static void
wal_record_to_disk(Node *node, const Wal *record)
{
	Disk *disk = &node->disk;

	for (uint32_t i = 0; i < record->neffects; i++)
	{
		const Effect *e = &record->effects[i];

		effect_apply(e, record->xid, e->what <= EFFECT_GONE ? &disk->rows[e->table][e->key] : NULL,
					 &disk->catalog);
	}
	if (record->xid >= disk->next_xid)
		disk->next_xid = record->xid + 1;
	if (record->kind != WAL_LOCAL)
		return;
	record->local->flushed = true;
	if (world.nflushed[node->index] == MAX_SEQ)
		violation("limit: too many transactions of node %u", node->index);
	world.flushed[node->index][world.nflushed[node->index]++] = record->local;
}

/* Carry out one effect. */
static void
effect_apply(const Effect *effect, uint32_t xid, Row *row, Catalog *catalog)
{
	switch (effect->what)
	{
		case EFFECT_ROW:
			row->exists = true;
			row->xid = xid;
			row->value = effect->value;
			row->truth = effect->truth;
			break;
		case EFFECT_GONE:
			row->exists = false;
			break;
		case EFFECT_ADMIT:
			if (catalog->members[effect->key] == MEMBER_FREE)
				catalog->members[effect->key] = MEMBER_ADMITTED;
			numbers_admit(catalog, effect->table, effect->key, effect->numbers);
			break;
		case EFFECT_LEAVE:
			catalog->members[effect->key] = MEMBER_LEFT;
			catalog->left_seq[effect->key] = effect->value;
			break;
		case EFFECT_EVICT:
			if (catalog->members[effect->key] == MEMBER_ADMITTED)
				catalog->members[effect->key] = MEMBER_EVICTED;
			numbers_evict(catalog, effect->table, effect->key);
			break;
		case EFFECT_FREEZE:
			if (catalog->frozen[effect->table][effect->key] <= effect->value)
				catalog->frozen[effect->table][effect->key] = effect->value + 1;
			break;
		case EFFECT_GIVE:
			numbers_give(catalog, effect->table, effect->key, effect->numbers);
			break;
		case EFFECT_TAKE:
			numbers_take(catalog, effect->table, effect->key, effect->numbers);
			break;
	}
}

void
effects_show(Node *node, const Effect *effects, uint32_t n, uint32_t xid)
{
	for (uint32_t i = 0; i < n; i++)
	{
		const Effect *e = &effects[i];

		if (e->what > EFFECT_GONE)
			node->shared.wanted_generation++;
		effect_apply(e, xid, e->what <= EFFECT_GONE ? &node->cells[e->table][e->key].row : NULL,
					 &node->catalog);
		if (e->what == EFFECT_EVICT && e->key == node->index)
			member_stop(node, "by a stream");
	}
}

uint32_t
xid_oldest_running(const Node *node)
{
	uint32_t oldest = node->next_xid;

	for (uint32_t i = 0; i < MAX_SESSIONS; i++)
	{
		const Session *s = &node->sessions[i];

		if (s->phase != SESSION_FREE && s->xid != 0 && s->xid < oldest)
			oldest = s->xid;
	}
	if (node->apply.stage == APPLY_WORKS && node->apply.xid < oldest)
		oldest = node->apply.xid;
	if (node->join.stage > JOIN_ADMITTED && node->join.stage < JOIN_DONE && node->join.xid != 0 &&
		node->join.xid < oldest)
		oldest = node->join.xid;
	return oldest;
}
