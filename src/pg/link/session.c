/*
 * session.c
 *	  The session with the peer whose CALL this backend serves: its transaction, and its replies.
 */
#include "postgres.h"

#include "executor/spi.h"
#include "libpq/pqformat.h"
#include "miscadmin.h"
#include "storage/lock.h"
#include "storage/proc.h"

#include "p2p_session.h"

#include "link/headroom.h"
#include "link/libpq_server.h"
#include "link/session.h"
#include "node/progress/leadership.h"
#include "node/subjects/stats.h"

#define DATA_ROW 'D' /* message type of the protocol between servers and clients */

P2pSession rp_peer_session;
RpPacking rp_peer_packing;
bool rp_call_holds_snapshot;

void
rp_exchange_renew_transaction(void)
{
	rp_call_holds_snapshot = false;
	if (SPI_connect_ext(SPI_OPT_NONATOMIC) != SPI_OK_CONNECT)
		elog(ERROR, "SPI_connect_ext failed");
	SPI_commit();
	if (SPI_finish() != SPI_OK_FINISH)
		elog(ERROR, "SPI_finish failed");
}

LocalTransactionId
rp_exchange_transaction(void)
{
	VirtualTransactionId vxid;

	GET_VXID_FROM_PGPROC(vxid, *MyProc);
	return vxid.localTransactionId;
}

void
rp_exchange_snapshot_release(void)
{
	if (rp_call_holds_snapshot)
		rp_exchange_renew_transaction();
}

bytea *
rp_exchange_seal(RpNode *node, const void *plain, size_t plain_length)
{
	P2pBlock packed = rp_pack(&rp_peer_packing, plain, plain_length);
	size_t capacity = p2p_session_frame_size(&rp_peer_session, packed.length);
	bytea *reply;
	size_t length;

	if (capacity > P2P_MAX_MESSAGE)
		ereport(ERROR, errcode(ERRCODE_PROGRAM_LIMIT_EXCEEDED),
				errmsg("a reply of %zu bytes is too large", capacity));
	reply = palloc(VARHDRSZ + capacity);
	if (p2p_session_seal(&rp_peer_session, packed.bytes, packed.length, (uint8 *) VARDATA(reply),
						 capacity, &length) != P2P_OK)
		elog(ERROR, "could not seal a reply");
	SET_VARSIZE(reply, VARHDRSZ + length);
	pg_atomic_fetch_add_u64(&node->stats->bytes_sent, length);
	if (rp_election_runs(node) && MyProcPort != NULL)
		rp_headroom_keep(MyProcPort->sock, length);
	return reply;
}

/*
 * The reply is a row of the statement's result. The server sends the last row when the procedure
 * returns.
 */
void
rp_exchange_send_ahead(const bytea *message, bool may_wait)
{
	StringInfoData row;

	rp_exchange_snapshot_release();
	pq_beginmessage(&row, DATA_ROW);
	pq_sendint16(&row, 1);
	pq_sendint32(&row, (uint32) (VARSIZE(message) - VARHDRSZ));
	pq_sendbytes(&row, VARDATA(message), (int) (VARSIZE(message) - VARHDRSZ));
	pq_endmessage(&row);
	/* if the connection is closed, the next wait notices it */
	if (may_wait)
		(void) pq_flush();
	else
		(void) pq_flush_if_writable();
}

bool
rp_exchange_is_stuck(void)
{
	(void) pq_flush_if_writable();
	return pq_is_send_pending();
}

bool
rp_exchange_peer(P2pId *id, uint8 key[P2P_PUBLIC_KEY_SIZE])
{
	if (rp_peer_session.state != P2P_SESSION_OPEN || rp_peer_session.client)
		return false;
	if (id != NULL)
		*id = rp_peer_session.peer_id;
	if (key != NULL)
		memcpy(key, rp_peer_session.peer_key, P2P_PUBLIC_KEY_SIZE);
	return true;
}

void
rp_serve_origin_error(StringInfo reply, P2pErrorCode code, const char *text,
					  const P2pOrigin *origin)
{
	size_t size = P2P_TEXT_SIZE + 16 + sizeof(P2pOrigin);
	P2pWriter w;

	enlargeStringInfo(reply, (int) size);
	p2p_writer_init(&w, reply->data + reply->len, size);
	if (origin != NULL)
		p2p_put_origin_error(&w, code, text, origin);
	else
		p2p_put_error(&w, code, text);
	Assert(!w.overflow);
	reply->len += (int) w.length;
}

void
rp_serve_error(StringInfo reply, P2pErrorCode code, const char *text)
{
	rp_serve_origin_error(reply, code, text, NULL);
}
