/*
 * serve.h
 *	  Answers FETCH: reads rows for a node that has no replica of their table.
 */
#ifndef RP_PLACEMENT_SERVE_H
#define RP_PLACEMENT_SERVE_H

#include "postgres.h"

#include "lib/stringinfo.h"

#include "p2p_fetch.h"

#include "node/shmem.h"

/* Append the answer to a request of a member. */
void rp_serve_fetch(RpNode *node, const P2pFetch *fetch, StringInfo reply);
/*
 * Return whether the backend is in a transaction block that keeps snapshots or cursors for the
 * peer.
 */
bool rp_fetch_is_open(void);

#endif /* RP_PLACEMENT_SERVE_H */
