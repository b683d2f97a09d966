/*
 * votes_file.c
 *	  The requests and votes of this node, which must survive a restart.
 *
 * They are in the file "votes" in the folder of the node, and not in a table. So a vote needs no
 * commit, and no client can delay it. The format is, with integers as in core/p2p_buf.h:
 *
 *	  u64 request, n * { origin, u64 rank, id forcer, u64 count, u64 request, u8 asks,
 *	  u8 has_our_vote }, a format version and a hash (support/versioned_file.c)
 *
 * The other fields of a peer concern only progress, and its next turn message brings them again.
 */
#include "postgres.h"

#include "miscadmin.h"

#include "p2p_buf.h"
#include "schema/turn/votes_file.h"
#include "support/small_file.h"
#include "support/versioned_file.h"

#define FILE_NAME "votes"
#define FILE_FORMAT 1
#define PEER_SIZE (2 * P2P_ID_SIZE + 30)
#define RECORD_MAX_SIZE (8 + P2P_MAX_MEMBERS * PEER_SIZE)

static bool record_decode(P2pReader *r, P2pTurnRecord *record);

void
rp_votes_write(const P2pTurnRecord *record)
{
	uint8 bytes[RECORD_MAX_SIZE];
	P2pWriter w;

	p2p_writer_init(&w, bytes, sizeof(bytes));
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
	rp_versioned_file_write(MyDatabaseId, FILE_NAME, FILE_FORMAT, &w);
}

bool
rp_votes_read(P2pTurnRecord *record)
{
	P2pReader r;
	RpFileState state = rp_versioned_file_read(MyDatabaseId, FILE_NAME, FILE_FORMAT, &r);

	memset(record, 0, sizeof(*record));
	if (state == RP_FILE_MISSING || (state == RP_FILE_INTACT && record_decode(&r, record)))
		return true;
	ereport(WARNING, errcode(ERRCODE_DATA_CORRUPTED),
			errmsg("file \"%s\" is damaged", rp_file_path(MyDatabaseId, FILE_NAME)),
			errdetail("This node has forgotten its votes for schema changes, and gives no more."),
			errhint("Call replp2p.rejoin()."));
	return false;
}

static bool
record_decode(P2pReader *r, P2pTurnRecord *record)
{
	if (p2p_reader_left(r) > RECORD_MAX_SIZE)
		return false;
	record->request = p2p_get_u64(r);
	while (p2p_reader_left(r) >= PEER_SIZE)
	{
		P2pTurnPeer *peer = &record->peers[record->npeers++];

		p2p_get_origin(r, &peer->origin);
		peer->next.rank = p2p_get_u64(r);
		p2p_get_id(r, &peer->next.forcer);
		peer->next.count = p2p_get_u64(r);
		peer->request = p2p_get_u64(r);
		peer->asks = p2p_get_bool(r);
		peer->has_our_vote = p2p_get_bool(r);
	}
	return !r->bad;
}
