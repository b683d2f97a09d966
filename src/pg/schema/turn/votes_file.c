/*
 * votes_file.c
 *	  The requests and votes of this node, which must survive a restart.
 *
 * They are in the file "votes" in the folder of the node, and not in a table. So a vote needs no
 * commit, and no client can delay it. The format is, with integers as in core/p2p_buf.h:
 *
 *	  u64 request, n * { origin, u64 rank, id forcer, u64 count, u64 request, u8 asks,
 *	  u8 has_our_vote }, a BLAKE2b-256 hash of these bytes
 *
 * The other fields of a peer concern only progress, and its next turn message brings them again.
 */
#include "postgres.h"

#include "miscadmin.h"

#include "p2p_buf.h"
#include "p2p_crypto.h"
#include "schema/turn/votes_file.h"
#include "support/small_file.h"

#define FILE_NAME "votes"
#define PEER_SIZE (2 * P2P_ID_SIZE + 30)
#define RECORD_MAX_SIZE (8 + P2P_MAX_MEMBERS * PEER_SIZE)

static bool record_decode(const uint8 *bytes, int length, P2pTurnRecord *record);

void
rp_votes_write(const P2pTurnRecord *record)
{
	uint8 bytes[RECORD_MAX_SIZE + P2P_HASH_SIZE];
	P2pWriter w;

	p2p_writer_init(&w, bytes, RECORD_MAX_SIZE);
	p2p_put_u64(&w, record->request);
	for (const P2pTurnPeer *peer = record->peers; peer < record->peers + record->npeers; peer++)
	{
		p2p_put_origin(&w, &peer->origin);
		p2p_put_u64(&w, peer->next.rank);
		p2p_put_id(&w, &peer->next.forcer);
		p2p_put_u64(&w, peer->next.count);
		p2p_put_u64(&w, peer->request);
		p2p_put_u8(&w, peer->asks);
		p2p_put_u8(&w, peer->has_our_vote);
	}
	Assert(!w.overflow);
	p2p_hash(bytes, w.length, NULL, 0, bytes + w.length);
	rp_file_write(MyDatabaseId, FILE_NAME, bytes, w.length + P2P_HASH_SIZE);
}

bool
rp_votes_read(P2pTurnRecord *record)
{
	uint8 bytes[RECORD_MAX_SIZE + P2P_HASH_SIZE];
	int length = rp_file_read(MyDatabaseId, FILE_NAME, bytes, sizeof(bytes));

	memset(record, 0, sizeof(*record));
	if (length < 0 || record_decode(bytes, length - P2P_HASH_SIZE, record))
		return true;
	ereport(WARNING, errcode(ERRCODE_DATA_CORRUPTED),
			errmsg("file \"%s\" is damaged", rp_file_path(MyDatabaseId, FILE_NAME)),
			errdetail("This node has forgotten its votes for schema changes, and gives no more."),
			errhint("Call replp2p.rejoin()."));
	return false;
}

/* Check the hash that follows `length` bytes, and decode these. */
static bool
record_decode(const uint8 *bytes, int length, P2pTurnRecord *record)
{
	uint8 hash[P2P_HASH_SIZE];
	P2pReader r;

	if (length < 0 || length > RECORD_MAX_SIZE)
		return false;
	p2p_hash(bytes, length, NULL, 0, hash);
	if (memcmp(hash, bytes + length, sizeof(hash)) != 0)
		return false;
	p2p_reader_init(&r, bytes, length);
	record->request = p2p_get_u64(&r);
	while (p2p_reader_left(&r) >= PEER_SIZE)
	{
		P2pTurnPeer *peer = &record->peers[record->npeers++];

		p2p_get_origin(&r, &peer->origin);
		peer->next.rank = p2p_get_u64(&r);
		p2p_get_id(&r, &peer->next.forcer);
		peer->next.count = p2p_get_u64(&r);
		peer->request = p2p_get_u64(&r);
		peer->asks = p2p_get_bool(&r);
		peer->has_our_vote = p2p_get_bool(&r);
	}
	return !r.bad;
}
