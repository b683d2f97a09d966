/*
 * own_batch.c
 *	  What other members have of this node's own transactions.
 *
 * The gossip worker asks the members after each start, to detect a restored data directory
 * (restored_watch.c).
 */
#include "postgres.h"

#include "p2p_message.h"

#include "gossip/own_batch.h"
#include "log/changelog.h"

void
rp_own_batches_ask(const RpIdentity *me, uint64 after_seq, uint32 max_bytes, P2pWriter *w)
{
	P2pPull *pull = palloc0(sizeof(P2pPull));

	pull->max_bytes = max_bytes;
	pull->max_replies = 1;
	pull->nwants = 1;
	pull->wants[0] = (P2pPullWant) {.origin = me->self, .after_seq = after_seq};
	p2p_put_pull(w, pull);
	pfree(pull);
}

bool
rp_own_batches_open(const StringInfoData *reply, P2pReader *r)
{
	p2p_reader_init(r, reply->data, (size_t) reply->len);
	return p2p_get_u8(r) == P2P_MSG_PULL_REPLY;
}

bool
rp_own_batch_next(const RpIdentity *me, uint64 after_seq, P2pReader *r, P2pBlock *bytes,
				  P2pBatch *batch)
{
	return p2p_pull_reply_next(r, bytes) == P2P_OK &&
		   p2p_batch_parse(bytes->bytes, bytes->length, batch) == P2P_OK &&
		   p2p_origin_equal(&batch->origin, &me->self) && batch->span.last_seq > after_seq &&
		   p2p_batch_verify(batch, bytes->bytes, &me->group, me->public_key) == P2P_OK;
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
		is_ours = memcmp(own.hash, batch->hash, sizeof(own.hash)) == 0 ||
				  (own.is_placeholder != batch->is_placeholder && own.tenure == batch->tenure &&
				   own.span.last_seq == batch->span.last_seq);
	rp_log_close_reader(reader);
	return is_ours;
}
