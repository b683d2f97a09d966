/*
 * role_limits.h
 *	  Applies the limits of a client's role to what a holder computes for it.
 */
#ifndef RP_PLACEMENT_ROLE_LIMITS_H
#define RP_PLACEMENT_ROLE_LIMITS_H

#include "postgres.h"

#include "storage/lock.h"

#include "p2p_fetch.h"

#include "node/shmem.h"

/* Put the limits of this session into a request. */
void rp_role_limits_put(const RpNode *node, P2pFetch *fetch);

/*
 * On a holder, wait until the client of a request may run one more query. Returns whether that has
 * taken the lock *turn. Pass it to rp_role_turn_end() then. An abort releases it, too.
 */
bool rp_role_turn_begin(const P2pFetch *fetch, LOCKTAG *turn);
/* Release that lock. */
void rp_role_turn_end(const LOCKTAG *turn);
/* On a holder, lower temp_file_limit for the present level of settings. */
void rp_role_temp_limit_lend(const P2pFetch *fetch);

#endif /* RP_PLACEMENT_ROLE_LIMITS_H */
