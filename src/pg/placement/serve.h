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

/* Execute another member's FETCH request on the local replica, and append the answer to `reply`. */
void rp_serve_fetch(RpNode *node, const P2pFetch *fetch, StringInfo reply);
/*
 * Return whether this backend is in a transaction block that rp_serve_fetch() has opened to keep
 * snapshots or cursors for the peer.
 */
bool rp_fetch_is_open(void);

#endif /* RP_PLACEMENT_SERVE_H */
