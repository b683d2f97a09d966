/*
 * peer_call.h
 *	  Blocking calls to a peer for code outside the event loop. They are interruptible and limited
 *	  in time. SQL functions send one request; the join worker sends many in one session.
 */
#ifndef RP_PEER_CALL_H
#define RP_PEER_CALL_H

#include "postgres.h"

#include "lib/stringinfo.h"

#include "p2p_buf.h"

#include "node/identity.h"
#include "node/shmem.h"

/*
 * Connect to dsn, send one request (plain, kind byte first), and append the plain reply to *reply,
 * which the caller has initialized. The node that answers must prove to be expected_peer of group.
 * The reply may be an ERROR message: check its first byte.
 *
 * Returns false if no node answers, or another one than expected; *error then says why (palloc'd,
 * printable, without a password). Interruptible. The connection is closed in any case. Needs no
 * transaction or snapshot. Raises an ERROR only for cancels and lack of memory.
 */
bool rp_peer_call(const char *dsn, const RpIdentity *me, const P2pId *group,
				  const P2pId *expected_peer, const void *request, size_t length, StringInfo reply,
				  char **error);

typedef struct RpPeerSession RpPeerSession;

/*
 * Open a session, to do the work of rp_peer_call() in separate steps. The session lives in a child
 * of CurrentMemoryContext; resetting that context, as after an ERROR, closes the connection.
 * Returns NULL on failure; *error then says why.
 */
RpPeerSession *rp_peer_open(const char *dsn, const RpIdentity *me, const P2pId *group,
							const P2pId *expected_peer, const char *application_name, char **error);
/* Like rp_peer_open(), for the member in a slot. The caller does not hold RpNode.lock. */
RpPeerSession *rp_member_session_open(RpNode *node, int slot, const RpIdentity *me,
									  const char *application_name, char **error);

/*
 * Send one request and append its reply. It fails after patience_ms without progress; a JOIN needs
 * more, since the peer waits for its capture. After a failure the session is unusable and must be
 * closed.
 */
bool rp_peer_session_call(RpPeerSession *session, const void *request, size_t length,
						  int64 patience_ms, StringInfo reply, char **error);
/*
 * Send one request that can have several replies. Then call rp_peer_session_next() until it returns
 * RP_PEER_DONE.
 */
void rp_peer_session_ask(RpPeerSession *session, const void *request, size_t length,
						 int64 patience_ms);
/*
 * While the session waits for a reply, call is_lost() at least once a second. When that returns
 * true, the call fails.
 */
void rp_peer_session_watch(RpPeerSession *session, bool (*is_lost)(void *arg), void *arg);
/* Return whether the peer has not closed the connection. No request may be running. */
bool rp_peer_session_is_open(RpPeerSession *session);
/*
 * Change the timeout of the running request: from now on it fails after patience_ms without
 * progress.
 */
void rp_peer_session_hurry(RpPeerSession *session, int64 patience_ms);

typedef enum RpPeerReply
{
	RP_PEER_REPLY, /* bytes and length have the next reply, until the next call */
	RP_PEER_DONE,  /* there are no more */
	RP_PEER_FAILED /* *error says why (palloc'd) */
} RpPeerReply;

RpPeerReply rp_peer_session_next(RpPeerSession *session, const void **bytes, size_t *length,
								 char **error);
/*
 * Like rp_peer_session_next(), for an answer to COPY or COMPARE (core/p2p_copy.h). bytes and length
 * are a part of the answer. *complete must be false at first. RP_PEER_FAILED without *error: the
 * peer has sent an invalid reply.
 */
RpPeerReply rp_peer_answer_next(RpPeerSession *session, bool *complete, const char **bytes,
								size_t *length, char **error);
/*
 * Read a value of such an answer: a palloc'd text, or NULL. Marks the reader as bad if it is
 * malformed.
 */
char *rp_peer_answer_value(P2pReader *r);
void rp_peer_close(RpPeerSession *session);

#endif /* RP_PEER_CALL_H */
