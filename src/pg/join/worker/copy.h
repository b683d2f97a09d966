/*
 * copy.h
 *	  Copies the sponsor's database, and commits the copy.
 */
#ifndef RP_JOIN_WORKER_COPY_H
#define RP_JOIN_WORKER_COPY_H

#include "postgres.h"

#include "transfer/donor_session.h"

/*
 * Copy the sponsor's database to this joining node, continuing an earlier attempt if possible. Runs
 * many transactions. The last commit changes the node's status to catchup.
 */
void rp_join_copy(RpJoin *join);

#endif /* RP_JOIN_WORKER_COPY_H */
