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
 * Answer a COPY request from this session's peer, which is an admitted member. An answer can
 * consist of several replies. This sends all but the last, and returns the last in `reply`, which
 * must be empty on entry. ERROR if the request is refused.
 */
void rp_serve_copy(RpNode *node, const P2pCopy *copy, StringInfo reply);
/*
 * Terminate the sessions of nodes that copy from this node but may no longer do so, for example
 * because they were evicted. Otherwise they could keep their snapshots and locks forever.
 */
void rp_copy_end_others(RpNode *node);
/*
 * Return whether this backend is in the transaction block that a peer has opened with
 * P2P_COPY_BEGIN.
 */
bool rp_copy_is_open(void);

#endif /* RP_TRANSFER_SERVE_H */
