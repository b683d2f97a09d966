/*
 * filler.c
 *	  Sends an empty transaction from a quiet node, so that its last rows can leave the change logs.
 *
 * Each log keeps its last batch, and the segment with it (log/log_trim.c). So the last rows that a
 * node has written would stay on all members for ever, also after a DELETE on another node. A
 * filler follows them a period later (rp_log_period_us()), and hence begins a new segment.
 *
 * Another member can have a longer period. So further fillers follow, each after twice the pause.
 *
 * The pause begins when all own transactions are stable, since nothing can be trimmed before. Then
 * all members have answered, so a restored backup knows that it must not write. The pause is
 * measured by the monotonic clock: a step of the time must not cause a transaction with that stamp.
 *
 * A joining node gets the last transaction of each log, too (gossip/serve.c). So if that is a large
 * one, the first filler follows as soon as a node joins.
 *
 * Called by the health worker.
 */
#include "postgres.h"

#include "access/xact.h"

#include "health/filler.h"
#include "log/changelog.h"
#include "membership/members.h"
#include "node/progress/leadership.h"
#include "node/progress/progress.h"
#include "node/status/faults.h"
#include "sequences/marks.h"
#include "support/monotonic.h"

/* The pause doubles this many times. Then no more fillers follow. */
#define MAX_FILLERS 24
/* A batch of this size takes seconds on a slow line. */
#define LARGE_BYTES (128 * 1024)

static uint64 last_seq; /* of this node, if it has sent nothing but our fillers */
static int64 quiet_us;  /* since when last_seq is stable; 0 = it is not */
static int nfillers;    /* since the last other transaction */

static bool
may_send(RpNode *node)
{
	return rp_node_status(node) == RP_NODE_ACTIVE && !rp_node_is_relay(node) &&
		   rp_node_faults(node) == 0 && !rp_may_have_voids(node) &&
		   pg_atomic_read_u32(&node->stops_sending) == 0;
}

/* Return whether a member is joining, and the last own transaction is in a large batch. */
static bool
would_delay_join(RpNode *node)
{
	static uint64 judged_seq = 0;
	bool any_joins = false;
	RpLogReader *reader;
	P2pBlock bytes;
	P2pBatch batch;
	bool is_large;

	for (int slot = RP_SELF + 1; slot < node->nmembers && judged_seq != last_seq; slot++)
		any_joins |= rp_member_is_joining(node, &node->members[slot].origin.id);
	if (!any_joins)
		return false;
	judged_seq = last_seq;
	reader = rp_log_open_reader(node->dboid, &node->members[RP_SELF].origin);
	is_large =
		rp_log_seek(reader, last_seq - 1, 0, false) &&
		rp_log_read_to(reader, &(RpLogLimit) {last_seq, 0, true}, &bytes, &batch) == P2P_OK &&
		(batch.span.partial || bytes.length > LARGE_BYTES);
	rp_log_close_reader(reader);
	return is_large;
}

void
rp_filler_send_if_due(RpNode *node)
{
	RpOriginProgress own = rp_origin_progress(node, RP_SELF);
	MemoryContext caller = CurrentMemoryContext;

	if (own.applied_seq > last_seq)
	{
		last_seq = own.applied_seq;
		quiet_us = 0;
		nfillers = 0;
	}
	if (last_seq == 0 || own.stable_seq < last_seq || nfillers == MAX_FILLERS || !may_send(node))
		return;
	if (quiet_us == 0)
		quiet_us = rp_monotonic_us();
	if ((rp_monotonic_us() - quiet_us) >> nfillers < rp_log_period_us() && !would_delay_join(node))
		return;
	StartTransactionCommand();
	rp_mark_send_empty();
	CommitTransactionCommand();
	MemoryContextSwitchTo(caller);
	last_seq++;
	quiet_us = 0;
	nfillers++;
}
