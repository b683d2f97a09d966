/*
 * session.h
 *	  The session with the peer whose CALL this backend serves.
 */
#ifndef RP_LINK_SESSION_H
#define RP_LINK_SESSION_H

#include "postgres.h"

#include "lib/stringinfo.h"

#include "p2p_message.h"
#include "p2p_session.h"

#include "link/packing.h"
#include "node/shmem.h"

/*
 * This backend's encrypted session with the peer that it serves. exchange/exchange.c begins and
 * ends the session.
 */
extern P2pSession rp_peer_session;
extern RpPacking rp_peer_packing;
/*
 * True if the current CALL of replp2p.exchange() has a snapshot that rp_exchange_snapshot_release()
 * can release.
 */
extern bool rp_call_holds_snapshot;

/*
 * Return whether this backend serves a peer that has proven its key. If so, copy the peer's id to
 * *id and its public key to `key`. Either may be NULL. The peer need not be a member.
 */
bool rp_exchange_peer(P2pId *id, uint8 key[P2P_PUBLIC_KEY_SIZE]);
/*
 * Release the snapshot of the current CALL of replp2p.exchange(), by ending its transaction. Call
 * this before any code that can wait or that runs its own transactions. Does nothing if the
 * snapshot is already released, or belongs to the transaction block of a copy.
 */
void rp_exchange_snapshot_release(void);
/*
 * Commit the transaction of the current CALL of replp2p.exchange(), and start another. Raises an
 * ERROR within a transaction block.
 */
void rp_exchange_renew_transaction(void);
/*
 * Return the local id of the current transaction, which no other transaction of this backend has.
 * By comparing the ids, a backend that serves a peer in a transaction block notices if an attacker
 * on the network has ended that block.
 */
LocalTransactionId rp_exchange_transaction(void);
/*
 * Encrypt and authenticate ("seal") a reply for the peer of this session. The result is palloc'd.
 */
bytea *rp_exchange_seal(RpNode *node, const void *plain, size_t plain_length);
/*
 * Send a reply from rp_exchange_seal() now, while replp2p.exchange() is still running. This is for
 * all replies but the last, which the procedure returns. If may_wait is false and the peer does not
 * read, a short reply stays in the send buffer.
 */
void rp_exchange_send_ahead(const bytea *message, bool may_wait);
/*
 * Try to flush the send buffer without waiting. Return whether data remains in it because the peer
 * does not read.
 */
bool rp_exchange_is_stuck(void);
/*
 * Append an ERROR message of the peer protocol to `reply`, not encrypted yet. This raises no error.
 */
void rp_serve_error(StringInfo reply, P2pErrorCode code, const char *text);
/*
 * Append an ERROR message to `reply` like rp_serve_error(), for an error that concerns only the
 * change log of `origin`.
 */
void rp_serve_origin_error(StringInfo reply, P2pErrorCode code, const char *text,
						   const P2pOrigin *origin);

#endif /* RP_LINK_SESSION_H */
