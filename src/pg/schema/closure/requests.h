/*
 * requests.h
 *	  The gossip worker closes and opens the tables of this node's transactions.
 */
#ifndef RP_SCHEMA_CLOSURE_REQUESTS_H
#define RP_SCHEMA_CLOSURE_REQUESTS_H

#include "postgres.h"

#include "node/shmem.h"

/*
 * Outside of a transaction: close or open tables, if that is due. Returns the monotonic time of the
 * next call, or RP_NO_DEADLINE.
 */
int64 rp_closure_requests_step(RpNode *node);

#endif /* RP_SCHEMA_CLOSURE_REQUESTS_H */
