/*
 * serve.h
 *	  Answers COPY: everything that a joining node reads from this node.
 */
#ifndef RP_TRANSFER_SERVE_H
#define RP_TRANSFER_SERVE_H

#include "postgres.h"

#include "lib/stringinfo.h"

#include "p2p_copy.h"

#include "node/shmem.h"

/*
 * Answer a request of the session's peer, which is an admitted member. This sends all replies
 * except the last one, which it returns in reply. reply must be empty. ERROR if the request is
 * refused.
 */
void rp_serve_copy(RpNode *node, const P2pCopy *copy, StringInfo reply);
/*
 * Terminate the sessions of nodes that copy from this node but may no longer do so, for example
 * because they were evicted. Otherwise they could keep their snapshots and locks forever.
 */
void rp_copy_end_others(RpNode *node);
/* Return whether the backend is in the transaction block of a copy. */
bool rp_copy_is_open(void);

#endif /* RP_TRANSFER_SERVE_H */
