/*
 * demand.h
 *	  Which commits wait for other members, if they are not those of a leader.
 */
#ifndef RP_SYNC_DEMAND_H
#define RP_SYNC_DEMAND_H

#include "postgres.h"

#include "node/shmem.h"
#include "support/utility_call.h"

/* Return whether only synchronous_standby_names = 'replp2p' would let this session's commits wait.
 */
bool rp_commits_wait_unasked(void);
/* Return whether the commits of a node wait only on demand, because of another node's leader. */
bool rp_waits_only_on_demand(RpNode *node);

/* Set synchronous_commit for the present transaction. */
void rp_commit_level_set(const char *level);

/* Call this before a commit record is written, and the next when its transaction has ended. */
void rp_demand_begin(bool is_of_leader);
void rp_demand_end(void);
/* The step for COMMIT PREPARED, which has no callback before its commit record. */
void rp_demand_transaction_utility(RpUtilityCall *call);

/* Return whether a commit of a node may wait. If not, none will for WAL that was flushed before. */
bool rp_demand_exists(const RpNode *node);

#endif /* RP_SYNC_DEMAND_H */
