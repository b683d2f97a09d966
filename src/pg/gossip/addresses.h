/*
 * addresses.h
 *	  New addresses of members, from their signed states.
 */
#ifndef RP_GOSSIP_ADDRESSES_H
#define RP_GOSSIP_ADDRESSES_H

#include "postgres.h"

#include "node/shmem.h"

/*
 * Store the dsn of each member whose state has a newer one than replp2p.members. Call outside a
 * transaction. An address that cannot be stored now is stored by a later call.
 */
void rp_addresses_take(RpNode *node);

#endif /* RP_GOSSIP_ADDRESSES_H */
