/*
 * addresses.h
 *	  New addresses of members, from their signed states.
 */
#ifndef RP_GOSSIP_ADDRESSES_H
#define RP_GOSSIP_ADDRESSES_H

#include "postgres.h"

#include "node/shmem.h"

/*
 * Update a member's dsn in replp2p.members if the member's signed state has a newer one. Do this
 * for all members. A dsn that cannot be stored now is stored by a later call. Call outside of a
 * transaction.
 */
void rp_addresses_take(RpNode *node);

#endif /* RP_GOSSIP_ADDRESSES_H */
