/*
 * leader_sql.h
 *	  Checks that other SQL functions need in a group with a leader.
 */
#ifndef RP_LEADER_LEADER_SQL_H
#define RP_LEADER_LEADER_SQL_H

#include "postgres.h"

#include "node/shmem.h"

/* ERROR unless a majority of the voters can be reached without the member in `slot`. */
void rp_majority_without_required(RpNode *node, int slot);
/* ERROR if this node leads. `function` is the name of the caller. */
void rp_follower_required(RpNode *node, const char *function);
/* ERROR if this node is a voter, and so cannot become a spoke. */
void rp_non_voter_required(RpNode *node);

#endif /* RP_LEADER_LEADER_SQL_H */
