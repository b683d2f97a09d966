/*
 * anchors.c
 *	  Makes anchors, lets them expire, and decides when a leader may omit values.
 *
 * core/p2p_hold.h explains anchors and the hold. Every node keeps this node's log from the hold on.
 * So anchors expire after a time, or after some growth of the log. An anchor survives one expiry.
 *
 * A batch that states the hold may be published before it is durable (batch.c). So the hold changes
 * only together with a durable position.
 *
 * Called by capture.c, position.c and decode.c.
 */
#include "postgres.h"

#include "access/transam.h"
#include "catalog/pg_type.h"
#include "utils/lsyscache.h"

#include "capture/anchors.h"
#include "capture/publish.h"
#include "node/progress/progress.h"
#include "node/progress/released.h"
#include "support/monotonic.h"
#include "tables/replica_identity.h"

#define EXPIRY_US (5 * 60 * USECS_PER_SEC)
#define EXPIRY_BYTES ((uint64) 128 * 1024 * 1024)
#define UPKEEP_US 100000

static int64 upkeep_us = 0;
static int64 expired_us;
static uint64 expired_at_bytes = 0;
/* The hold rises when the transactions before this one are captured; invalid: it has risen. */
static TransactionId raise_xid;

/* What must happen before values may be omitted again. */
static struct
{
	uint64 suspensions;
	TransactionId
		xid;          /* first, the transactions before this one are captured; then it is invalid */
	P2pVector vector; /* then, what was captured by that time is stable */
} omission;

void
rp_anchors_start(RpCapture *capture, uint64 durable_hold)
{
	RpAnchors *anchors = capture->node->anchors;

	p2p_hold_start(&capture->hold, durable_hold, capture->seq);
	/* an earlier worker may have entered anchors that the log has lost */
	LWLockAcquire(&anchors->lock, LW_EXCLUSIVE);
	memset(anchors->cache, 0, sizeof(anchors->cache));
	anchors->origin = capture->identity.self;
	anchors->usable_from = capture->hold.usable_from;
	omission.suspensions = anchors->suspensions;
	LWLockRelease(&anchors->lock);
	raise_xid = omission.xid = ReadNextTransactionId();
	expired_us = rp_monotonic_us();
}

/* The text of an enum, a row or an object's name can change while the stored value stays. */
static bool
encoding_is_constant(Oid type)
{
	Oid element = get_element_type(type = getBaseType(type));

	if (OidIsValid(element))
		return encoding_is_constant(element);
	return type == XMLOID || rp_type_is_portable(type) ||
		   (type >= FirstNormalObjectId && get_typtype(type) == TYPTYPE_BASE);
}

bool
rp_anchors_are_possible(const RpCapture *capture, Oid type)
{
	return capture->protocol >= P2P_PROTOCOL_REFERENCES && encoding_is_constant(type);
}

void
rp_anchor_make(RpCapture *capture, const RpAnchorKey *key, uint32 column, uint32 size)
{
	RpAnchor anchor = {*key, {capture->tx.begin.seq, capture->tx.nitems, column, size}};

	Assert(capture->tx.open && capture->spool == NULL);
	capture->repeatable = false;
	if (capture->hold.seq == 0)
	{
		expired_us = rp_monotonic_us();
		expired_at_bytes = capture->appended_bytes;
	}
	p2p_hold_anchor(&capture->hold, anchor.place.seq);
	rp_anchor_enter(capture->node, &anchor);
}

/* Return whether all transactions before xid have ended, and are in the log. */
static bool
is_captured_below(RpNode *node, TransactionId xid)
{
	TransactionId below = rp_capture_progress(node).captured_below;

	return TransactionIdIsNormal(below) && TransactionIdPrecedesOrEquals(xid, below);
}

/* An erased value must not stay in an anchor for longer than replp2p.keep_logs allows. */
static bool
expiry_is_due(const RpCapture *capture)
{
	int64 interval_us = Min(rp_log_period_us(), EXPIRY_US);

	return capture->hold.seq != 0 && (rp_monotonic_us() - expired_us >= interval_us ||
									  capture->appended_bytes - expired_at_bytes >= EXPIRY_BYTES);
}

static void
anchors_expire(RpCapture *capture)
{
	RpAnchors *anchors = capture->node->anchors;

	p2p_hold_expire(&capture->hold, capture->seq);
	LWLockAcquire(&anchors->lock, LW_EXCLUSIVE);
	anchors->usable_from = capture->hold.usable_from;
	LWLockRelease(&anchors->lock);
	/* a client that has found an older anchor had its xid before that */
	raise_xid = ReadNextTransactionId();
	expired_us = rp_monotonic_us();
	expired_at_bytes = capture->appended_bytes;
}

static void
hold_raise(RpCapture *capture)
{
	uint64 before = capture->hold.seq;

	raise_xid = InvalidTransactionId;
	p2p_hold_raise(&capture->hold);
	if (capture->hold.seq == before)
		return;
	rp_capture_log_flush(capture);
	elog(DEBUG1, "the hold of the change log is now " UINT64_FORMAT, capture->hold.seq);
}

/* Allow omissions when each transaction that has suspended them is stable. A start counts as one.
 */
static void
omission_resume(RpCapture *capture)
{
	RpNode *node = capture->node;
	RpAnchors *anchors = node->anchors;
	P2pVector stable;
	bool is_stable;
	bool is_suspended_again;

	if (TransactionIdIsValid(omission.xid) && is_captured_below(node, omission.xid))
	{
		omission.xid = InvalidTransactionId;
		omission.vector = capture->vector;
	}
	rp_vector_stable(node, &stable);
	is_stable =
		!TransactionIdIsValid(omission.xid) && rp_vector_covers(node, &stable, &omission.vector);
	LWLockAcquire(&anchors->lock, LW_EXCLUSIVE);
	is_suspended_again = anchors->suspensions != omission.suspensions;
	anchors->may_omit = is_stable && !is_suspended_again;
	omission.suspensions = anchors->suspensions;
	LWLockRelease(&anchors->lock);
	if (is_suspended_again)
		omission.xid = ReadNextTransactionId();
}

void
rp_anchors_upkeep(RpCapture *capture)
{
	if (!capture->started || capture->protocol < P2P_PROTOCOL_REFERENCES ||
		rp_monotonic_us() - upkeep_us < UPKEEP_US)
		return;
	Assert(capture->body.first_seq == 0 && !capture->appended && !capture->tx.open);
	upkeep_us = rp_monotonic_us();
	if (!TransactionIdIsValid(raise_xid) && expiry_is_due(capture))
		anchors_expire(capture);
	if (TransactionIdIsValid(raise_xid) && is_captured_below(capture->node, raise_xid))
		hold_raise(capture);
	if (!rp_omission_is_safe(capture->node))
		omission_resume(capture);
}
