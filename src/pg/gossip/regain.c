/*
 * regain.c
 *	  Gets back the early batches that this node has lost in a crash.
 *
 * core/p2p_reserve.c says why. The node takes all that a member has, whether or not the next cut
 * includes it, so that it can vote for any proposal.
 *
 * Called by restored_watch.c, which asks the members.
 */
#include "postgres.h"

#include "gossip/own_batch.h"
#include "gossip/regain.h"
#include "log/changelog.h"
#include "node/progress/leadership.h"
#include "node/progress/pollers.h"
#include "node/progress/progress.h"
#include "node/workers/worker.h"

/*
 * Set *end to the place in the own log before the first placeholder of the reserve, and publish
 * that. Returns false if the log cannot be read now, because capture has just opened it.
 */
static bool
end_find(RpNode *node, const RpIdentity *me, const P2pReserve *reserve, P2pCursor *end)
{
	RpLogReader *reader = rp_log_open_reader(node->dboid, &me->self);
	RpLogLimit limit = {reserve->last_seq, 0, true};
	bool is_placed;
	P2pBlock bytes;
	P2pBatch batch;

	*end = (P2pCursor) {.seq = p2p_reserve_kept_seq(reserve), .started = true};
	is_placed = rp_log_seek(reader, end->seq, 0, false);
	while (is_placed && (is_placed = rp_log_read_to(reader, &limit, &bytes, &batch) == P2P_OK))
	{
		if (end->seq == p2p_reserve_kept_seq(reserve))
			memcpy(end->hash, batch.previous_hash, P2P_HASH_SIZE);
		if (batch.is_placeholder)
			break;
		p2p_batch_append(&batch, end);
	}
	rp_log_close_reader(reader);
	if (is_placed && end->seq > reserve->regained_seq)
	{
		RpSlotSet self = {0};

		rp_progress_write_begin(node);
		node->progress->capture.reserve.regained_seq = end->seq;
		rp_progress_write_end(node);
		rp_slots_add(&self, RP_SELF);
		rp_pollers_wake(node, &self);
		rp_worker_wake(node, RP_WORKER_LEADER);
	}
	return is_placed;
}

uint64
rp_regain_wanted_after(RpNode *node, const RpIdentity *me)
{
	P2pReserve reserve = rp_capture_progress(node).reserve;
	P2pCursor end;

	if (rp_reserve_limit(node) == PG_UINT64_MAX || !end_find(node, me, &reserve, &end))
		return PG_UINT64_MAX;
	return rp_reserve_limit(node);
}

static bool
is_early(const P2pBatch *batch, const P2pReserve *reserve, const P2pCursor *end)
{
	return batch->tenure == reserve->tenure && p2p_batch_is_chained(batch, end) &&
		   batch->span.last_seq == end->seq + 1 && !batch->span.partial &&
		   p2p_reserve_covers(p2p_reserve_kept_seq(reserve), batch->span.last_seq);
}

bool
rp_regain_store(RpNode *node, const RpIdentity *me, const StringInfoData *reply)
{
	P2pReserve reserve = rp_capture_progress(node).reserve;
	P2pBlock batches[P2P_RESERVE_SEQS];
	P2pCursor end;
	P2pBatch batch;
	P2pReader r;
	int n = 0;

	if (rp_reserve_limit(node) == PG_UINT64_MAX || !end_find(node, me, &reserve, &end) ||
		!rp_own_batches_open(reply, &r))
		return true;
	for (; rp_own_batch_next(me, end.seq, &r, &batches[n], &batch); n++)
	{
		if (!is_early(&batch, &reserve, &end))
			return false;
		p2p_batch_append(&batch, &end);
	}
	if (n == 0 || !rp_log_replace(node->dboid, &me->self, end.seq - n + 1, batches, n))
		return true;
	rp_progress_write_begin(node);
	node->progress->origins[RP_SELF].opened++;
	rp_progress_write_end(node);
	(void) end_find(node, me, &reserve, &end);
	ereport(LOG, errmsg_plural("regained %d transaction that this node had sent before its crash",
							   "regained %d transactions that this node had sent before its crash",
							   n, n));
	return true;
}
