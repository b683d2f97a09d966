/*
 * standby.h
 *	  What the extension does on a standby, and knows after its promotion.
 */
#ifndef RP_NODE_LIFECYCLE_STANDBY_H
#define RP_NODE_LIFECYCLE_STANDBY_H

#include "postgres.h"

#include "access/xlogdefs.h"

#include "node/shmem.h"

/* On a standby, keep some WAL, and register the worker that drops slots. Call in _PG_init(). */
void rp_standby_register(void);

PGDLLEXPORT void rp_standby_main(Datum unused);

/* Return the timeline on which this server writes. */
TimeLineID rp_timeline(void);

/*
 * Return whether this server was a standby of the node, and has not become the node. It must have
 * been streaming before its promotion, without a recovery target.
 */
bool rp_was_standby(RpNode *node);

/* Return whether such a server is still to take the node's place without a call. */
bool rp_is_successor(RpNode *node);

/* Record durably whether this server is still to take the node's place, also after a restart. */
void rp_successor_set(RpNode *node, bool is_successor);

#endif /* RP_NODE_LIFECYCLE_STANDBY_H */
