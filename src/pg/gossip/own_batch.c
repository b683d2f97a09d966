/*
 * own_batch.c
 *	  What other members have of this node's own transactions.
 *
 * The gossip worker asks the members after each start, to detect a restored data directory
 * (restored_watch.c).
 *
 * When the node joins again, it must know which of its rows may exist on no other node:
 * rp_known_elsewhere(). The batches that members have from this node contain the xids of their
 * transactions. Suppose that this server had not yet assigned one of these xids when it started.
 * Then the node committed that transaction on another server, after everything that was in this
 * data directory. Members store an origin's transactions without gaps, so they have all earlier
 * transactions, too. If this server has still not assigned that xid, the members also have
 * everything that has reached this data directory since the start, for example from a primary whose
 * standby it was.
 */
#include "postgres.h"

#include "access/transam.h"
#include "access/xact.h"

#include "p2p_body.h"

#include "gossip/own_batch.h"
#include "link/peer_call.h"
#include "log/changelog.h"
#include "log/log_pack.h"
#include "membership/member_states.h"
#include "node/faults.h"
#include "node/progress.h"
#include "support/monotonic.h"
#include "wal/barrier.h"

/* How long to wait until capture has read all commits. */
#define CAPTURE_PATIENCE_US INT64CONST(2000000)

void
rp_own_batch_ask(const RpIdentity *me, uint64 after_seq, P2pWriter *w)
{
	P2pPull *pull = palloc0(sizeof(P2pPull));

	pull->max_bytes = 1;
	pull->max_replies = 1;
	pull->nwants = 1;
	pull->wants[0] = (P2pPullWant) {.origin = me->self, .after_seq = after_seq};
	p2p_put_pull(w, pull);
	pfree(pull);
}

bool
rp_own_batch_read(const RpIdentity *me, uint64 after_seq, const StringInfoData *reply,
				  P2pBatch *batch)
{
	P2pBlock bytes;
	P2pReader r;

	p2p_reader_init(&r, reply->data, (size_t) reply->len);
	return p2p_get_u8(&r) == P2P_MSG_PULL_REPLY && p2p_pull_reply_next(&r, &bytes) == P2P_OK &&
		   p2p_batch_parse(bytes.bytes, bytes.length, batch) == P2P_OK &&
		   p2p_origin_equal(&batch->origin, &me->self) && batch->span.last_seq > after_seq &&
		   p2p_batch_verify(batch, bytes.bytes, &me->group, me->public_key) == P2P_OK;
}

bool
rp_own_batch_is_same(RpNode *node, const RpIdentity *me, const P2pBatch *batch, uint64 own_seq)
{
	RpLogReader *reader = rp_log_open_reader(node->dboid, &me->self);
	RpLogLimit limit = {own_seq, 0, true}; /* its batch may be longer */
	P2pBlock bytes;
	P2pBatch own;
	bool is_ours = true;

	if (rp_log_seek(reader, batch->span.first_seq - 1, batch->span.part, false) &&
		rp_log_read_to(reader, &limit, &bytes, &own) == P2P_OK)
		is_ours = memcmp(own.hash, batch->hash, sizeof(own.hash)) == 0;
	rp_log_close_reader(reader);
	return is_ours;
}

/*
 * Ask a member for the batch with this node's transaction after after_seq, and wait for it. Return
 * whether it has one.
 */
static bool
batch_fetch(RpNode *node, const RpIdentity *me, int slot, uint64 after_seq, P2pBatch *batch)
{
	uint8 *request = palloc(P2P_PULL_MAX_SIZE);
	char *error;
	RpPeerSession *session = rp_member_session_open(node, slot, me, "replp2p", &error);
	StringInfoData reply;
	P2pWriter w;
	bool answered;

	if (session == NULL)
		return false;
	p2p_writer_init(&w, request, P2P_PULL_MAX_SIZE);
	rp_own_batch_ask(me, after_seq, &w);
	initStringInfo(&reply);
	answered = rp_peer_session_call(session, request, w.length,
									rp_connect_timeout_s * INT64CONST(1000), &reply, &error);
	rp_peer_close(session);
	return answered && rp_own_batch_read(me, after_seq, &reply, batch);
}

/*
 * Return the greatest xid of the transactions in a batch of this node, or 0. *last: that of its
 * last transaction.
 */
static uint64
batch_xids(const P2pBatch *batch, uint64 *last)
{
	P2pBodyReader *reader = palloc(sizeof(P2pBodyReader));
	P2pBlock body = {batch->body, batch->body_length};
	uint64 greatest = 0;
	P2pItem item;

	*last = 0;
	if (batch->compression != P2P_COMPRESSION_NONE)
	{
		void *unpacked = palloc(Max(batch->raw_length, 1));

		if (rp_log_unpack_into(batch, unpacked) != P2P_OK)
			return 0;
		body = (P2pBlock) {unpacked, batch->raw_length};
	}
	p2p_body_reader_init(reader, palloc(p2p_body_reader_memory()), body.bytes, body.length,
						 &batch->deps);
	while (p2p_body_next(reader, &item) == P2P_OK)
	{
		if (item.tag != P2P_TAG_BEGIN)
			continue;
		*last = item.begin.xid;
		greatest = Max(greatest, *last);
	}
	return greatest;
}

/*
 * Return the xid of the last transaction in the own log, which ends at own_seq; PG_UINT64_MAX if it
 * cannot be read.
 */
static uint64
own_xid_read(RpNode *node, const RpIdentity *me, uint64 own_seq)
{
	RpLogReader *reader;
	RpLogLimit limit = {own_seq, 0, true};
	P2pBlock bytes;
	P2pBatch batch;
	uint64 xid = PG_UINT64_MAX;
	uint64 last;

	if (own_seq == 0)
		return 0;
	reader = rp_log_open_reader(node->dboid, &me->self);
	if (rp_log_seek(reader, own_seq - 1, 0, false) &&
		rp_log_read_to(reader, &limit, &bytes, &batch) == P2P_OK && batch_xids(&batch, &last) != 0)
		xid = last;
	rp_log_close_reader(reader);
	return xid;
}

void
rp_known_elsewhere(RpNode *node, const RpIdentity *me, uint64 ended_xid, RpElsewhere *found)
{
	uint8 *memory = palloc(P2P_STATE_MAX_SIZE);
	P2pNodeState *state = palloc(sizeof(P2pNodeState));
	bool is_captured =
		rp_captured_await(node, rp_barrier_insert(), rp_monotonic_us() + CAPTURE_PATIENCE_US);
	/*
	 * Without capture, a client may have written here before any process noticed the loss. That
	 * cannot happen if the slot is lost.
	 */
	bool is_complete = is_captured || rp_node_has_fault(node, RP_FAULT_NO_SLOT);
	int nmembers;

	memset(found, 0, sizeof(*found));
	LWLockAcquire(&node->lock, LW_SHARED);
	nmembers = node->nmembers;
	LWLockAcquire(&node->progress->lock, LW_SHARED);
	found->own_seq = Max(node->progress->origins[RP_SELF].durable_seq,
						 node->progress->origins[RP_SELF].captured_seq);
	LWLockRelease(&node->progress->lock);
	LWLockRelease(&node->lock);
	found->own_xid = own_xid_read(node, me, found->own_seq);
	for (int slot = RP_SELF + 1; slot < nmembers && !found->is_all; slot++)
	{
		uint64 told_seq;
		uint64 told_xid;
		uint64 last;
		P2pBatch batch;

		if (!rp_state_read(node, slot, memory, state))
			continue;
		told_seq = p2p_vector_get(&state->stored, &me->self);
		if (told_seq == 0 || told_seq < found->own_seq)
			continue;
		/* clients may have written here until the loss was noticed */
		if (found->own_seq > 0 && !(batch_fetch(node, me, slot, found->own_seq - 1, &batch) &&
									rp_own_batch_is_same(node, me, &batch, found->own_seq)))
			continue;
		if (!batch_fetch(node, me, slot, told_seq - 1, &batch))
			continue;
		told_xid = batch_xids(&batch, &last);
		if (told_xid >= rp_shared->next_xid)
			found->known_xid = is_captured ? ended_xid : Min(ended_xid, rp_shared->known_xid);
		found->is_all =
			is_complete && told_xid >= U64FromFullTransactionId(ReadNextFullTransactionId());
	}
}
