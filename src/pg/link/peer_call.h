/*
 * peer_call.h
 *	  Blocking calls to a peer for code outside the event loop. They are interruptible and limited
 *	  in time. SQL functions send one request; the join worker sends many in one session.
 */
#ifndef RP_PEER_CALL_H
#define RP_PEER_CALL_H

#include "postgres.h"

#include "lib/stringinfo.h"
#include "nodes/pg_list.h"
#include "utils/guc.h"

#include "p2p_buf.h"

#include "node/identity.h"
#include "node/shmem.h"

/*
 * Connect to dsn, send one request, wait for the reply, and close the connection. `request` is an
 * unencrypted message that starts with its kind byte. The decrypted reply is appended to `reply`,
 * which the caller has initialized. The reply may be an ERROR message, so check its first byte.
 *
 * The node that answers must prove that it is expected_peer of `group`. Return false if another
 * node or no node answers. *error is then a palloc'd, printable message without a password.
 *
 * This can be interrupted, and needs no transaction or snapshot. The connection is closed in any
 * case. An ERROR is raised only for a cancel or lack of memory.
 */
bool rp_peer_call(const char *dsn, const RpIdentity *me, const P2pId *group,
				  const P2pId *expected_peer, const void *request, size_t length, StringInfo reply,
				  char **error);

/* An authenticated connection to a peer, for several blocking requests. */
typedef struct RpPeerSession RpPeerSession;

/*
 * Connect to a peer and do the handshake, for a session with several requests. The arguments are as
 * for rp_peer_call(). On failure, return NULL and set *error to the reason. The session lives in a
 * child of CurrentMemoryContext. Resetting that context, as after an ERROR, closes the connection.
 */
RpPeerSession *rp_peer_open(const char *dsn, const RpIdentity *me, const P2pId *group,
							const P2pId *expected_peer, const char *application_name, char **error);
/*
 * Open a session with the member in `slot`, like rp_peer_open(). The caller must not hold
 * RpNode.lock.
 */
RpPeerSession *rp_member_session_open(RpNode *node, int slot, const RpIdentity *me,
									  const char *application_name, char **error);

/*
 * Send one request, wait for its reply, and append that to `reply`. The call fails after
 * timeout_ms without progress. A JOIN request needs a long timeout, since the peer waits for its
 * capture worker. On failure, return false and set *error. The session is then unusable and must be
 * closed.
 */
bool rp_peer_session_call(RpPeerSession *session, const void *request, size_t length,
						  int64 timeout_ms, StringInfo reply, char **error);
/*
 * Send one request that can have several replies. Then call rp_peer_answer_next() until it returns
 * RP_PEER_DONE.
 */
void rp_peer_session_ask(RpPeerSession *session, const void *request, size_t length,
						 int64 timeout_ms);
/*
 * Wait for the only reply to the request of rp_peer_session_ask(), and append it to `reply`.
 * timeout_ms counts from now, since the caller may have waited for another member. On failure,
 * return false; *error is NULL if there is another number of replies.
 */
bool rp_peer_session_reply(RpPeerSession *session, int64 timeout_ms, StringInfo reply,
						   char **error);
/*
 * Install a callback that can end the wait for a reply. While the session waits, it calls
 * is_lost(arg) at least once a second. If the callback returns true, the request fails.
 */
void rp_peer_session_watch(RpPeerSession *session, bool (*is_lost)(void *arg), void *arg);
/*
 * Return whether the session is still open, that is, the peer has not closed the connection. No
 * request may be running.
 */
bool rp_peer_session_is_open(RpPeerSession *session);
/* Return whether the session has failed because its connection broke, and not by an error. */
bool rp_peer_session_was_cut(const RpPeerSession *session);

/* The result of waiting for the next reply to a request. */
typedef enum RpPeerReply
{
	RP_PEER_REPLY, /* *bytes and *length have the next reply, until the next call */
	RP_PEER_DONE,  /* there are no more replies */
	RP_PEER_FAILED /* *error says why (palloc'd) */
} RpPeerReply;

/*
 * Wait for the next reply to a COPY or COMPARE request (core/p2p_copy.h), and set *bytes and
 * *length to its part of the answer. The caller sets *complete to false before the first call, and
 * the last part sets it to true. RP_PEER_FAILED with *error NULL means that the peer has sent an
 * invalid reply.
 */
RpPeerReply rp_peer_answer_next(RpPeerSession *session, bool *complete, const char **bytes,
								size_t *length, char **error);
/*
 * Read one text value from the answer to a COPY or COMPARE request. Return it palloc'd, or NULL for
 * a null value. If the value is malformed, mark `r` as bad and return NULL.
 */
char *rp_peer_answer_value(P2pReader *r);

/* Close the session's connection, and free the session. */
void rp_peer_close(RpPeerSession *session);

/*
 * One of several members that are asked at once: call rp_peers_open(), rp_peer_session_ask() for
 * each open session, and rp_peers_collect(). Each step takes as long as its slowest member.
 */
typedef struct RpPeerCall
{
	P2pId id;
	char dsn[P2P_DSN_SIZE];
	RpPeerSession *session; /* NULL: not opened yet, or closed after a failure */
	char *error;            /* why the last step has failed; NULL if it has succeeded */
	StringInfoData answer;  /* the last answer, unless `error` is set */
	int64 waited_us;        /* how long this member took for the last step */
} RpPeerCall;

/* Initialize *call for the member in `slot`. The caller holds node->lock. */
void rp_peer_call_set(const RpNode *node, int slot, RpPeerCall *call);
/* Open a session like rp_peer_open() for each RpPeerCall of a list that has none. */
void rp_peers_open(const List *calls, const RpIdentity *me, const char *application_name);
/*
 * Collect the whole answer of each RpPeerCall that has a session, in CurrentMemoryContext. A member
 * fails after timeout_ms without progress, or if its answer has more than max_length bytes.
 */
void rp_peers_collect(const List *calls, int64 timeout_ms, size_t max_length);
/* Close the sessions of a list of RpPeerCall. */
void rp_peers_close(const List *calls);

#endif /* RP_PEER_CALL_H */
