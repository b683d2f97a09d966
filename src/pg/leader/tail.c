/*
 * tail.c
 *	  How much of the leader's log this node stores, with all that it depends on.
 *
 * A leader's transaction can depend on those of other origins. If a node voted for it without
 * these, a chosen transaction could wait for one that is lost. The header of a batch has the deps.
 *
 * Each process has its own reader, which stays at the first batch whose deps are missing.
 */
#include "postgres.h"

#include "utils/memutils.h"

#include "leader/tail.h"
#include "log/changelog.h"
#include "node/progress/progress.h"
#include "node/progress/released.h"

static struct
{
	RpLogReader *reader;
	uint64 term;    /* of the configuration for which it was opened */
	uint64 opened;  /* RpLogExtent */
	bool is_placed; /* after `seq` */
	uint64 seq;
	P2pVector needs; /* the last batch of the tenure up to `seq`, with its deps */
} tail;

static void
tail_open(RpNode *node, const P2pConfiguration *config, uint64 opened)
{
	MemoryContext old = MemoryContextSwitchTo(TopMemoryContext);

	if (tail.reader != NULL)
		rp_log_close_reader(tail.reader);
	memset(&tail, 0, sizeof(tail));
	tail.reader = rp_log_open_reader(node->dboid, &config->leader);
	tail.term = config->term;
	tail.opened = opened;
	MemoryContextSwitchTo(old);
}

/* Read the next batch. ERROR if that fails, because this node may have voted for it before. */
static void
batch_read(RpNode *node, const P2pConfiguration *config, uint64 stored_seq)
{
	bool is_placed = tail.is_placed;
	P2pBlock bytes;
	P2pBatch batch;

	tail.is_placed = false;
	if (!(is_placed || rp_log_seek(tail.reader, tail.seq, 0, false)) ||
		rp_log_read(tail.reader, stored_seq, &bytes, &batch) != P2P_OK)
		ereport(ERROR, errcode(ERRCODE_DATA_CORRUPTED),
				errmsg("could not read transaction " UINT64_FORMAT " of the leader", tail.seq + 1),
				errhint("This node votes again when it has fetched that from another member."));
	tail.seq = batch.span.last_seq;
	tail.is_placed = batch.span.final; /* further parts have the same deps */
	if (batch.tenure != config->tenure)
		return;
	tail.needs = batch.deps;
	(void) p2p_vector_set(&tail.needs, &config->leader, tail.seq);
}

void
rp_tail_report(RpNode *node, P2pElector *e)
{
	const P2pConfiguration *config = &e->record.config;
	uint64 stored = p2p_vector_get(&e->facts.stored, &config->leader);
	uint64 known = Max(p2p_vector_get(&e->reach, &config->leader),
					   p2p_vector_get(&e->facts.applied, &config->leader));
	int slot = stored > known ? rp_member_by_origin(node, &config->leader) : -1;
	uint64 opened;

	if (config->mode != P2P_MODE_ON || slot <= RP_SELF)
		return;
	opened = rp_log_extent(node, slot).opened;
	if (tail.term != config->term || tail.opened != opened)
		tail_open(node, config, opened);
	if (tail.seq < known)
	{
		tail.seq = known;
		tail.is_placed = false;
	}
	for (;;)
	{
		rp_released_strip(node, &tail.needs);
		if (!p2p_vector_covers(&e->facts.stored, &tail.needs))
			return;
		p2p_terms_reach(e, config->tenure, &tail.needs);
		if (tail.seq >= stored)
			return;
		batch_read(node, config, stored);
	}
}
