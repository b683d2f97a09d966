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

#include "node/shmem.h"

/* The session; exchange/exchange.c begins and ends it. */
extern P2pSession rp_peer_session;
/* Whether the current CALL has a snapshot that it can release. */
extern bool rp_call_holds_snapshot;

/*
 * Return whether this backend serves a peer that has proven its key. Copy the peer's id and key
 * (each may be NULL). The peer need not be a member.
 */
bool rp_exchange_peer(P2pId *id, uint8 key[P2P_PUBLIC_KEY_SIZE]);
/*
 * Release the snapshot of the current CALL, by ending its transaction. Call this before anything
 * that can wait or has transactions of its own. Does nothing if the snapshot was released before,
 * or belongs to the transaction block of a copy.
 */
void rp_exchange_let_go(void);
/* End the transaction of the current CALL and start another. ERROR within a transaction block. */
void rp_exchange_renew_transaction(void);
/*
 * Return the local id of the current transaction, which no other transaction of this backend has.
 * So a backend notices if somebody on the network path has ended the transaction block in which it
 * serves a peer.
 */
LocalTransactionId rp_exchange_transaction(void);
/* Seal a reply. The result is palloc'd. */
bytea *rp_exchange_seal(RpNode *node, const void *plain, size_t plain_length);
/*
 * Send a sealed reply that is not the last one. The procedure returns the last one. Without
 * may_wait, a short reply stays in the send buffer if the peer does not read.
 */
void rp_exchange_send_ahead(const bytea *message, bool may_wait);
/* Return whether a reply is still to be sent, because the peer does not read. */
bool rp_exchange_is_stuck(void);
/* Append an ERROR message, not sealed yet. */
void rp_serve_error(StringInfo reply, P2pErrorCode code, const char *text);
/* Like rp_serve_error(), for an error that concerns only the change log of one origin. */
void rp_serve_origin_error(StringInfo reply, P2pErrorCode code, const char *text,
						   const P2pOrigin *origin);

#endif /* RP_LINK_SESSION_H */
