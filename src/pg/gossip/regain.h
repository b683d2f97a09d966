/*
 * regain.h
 *	  Gets back the early batches that this node has lost in a crash.
 */
#ifndef RP_GOSSIP_REGAIN_H
#define RP_GOSSIP_REGAIN_H

#include "postgres.h"

#include "lib/stringinfo.h"

#include "node/identity.h"
#include "node/shmem.h"

/*
 * Return the seq after which this node wants its own batches from members, or PG_UINT64_MAX if it
 * wants none.
 */
uint64 rp_regain_wanted_after(RpNode *node, const RpIdentity *me);

/*
 * Store the batches in a member's reply to a PULL for them. Returns false if this node has signed
 * one of them, but cannot have lost it in a crash.
 */
bool rp_regain_store(RpNode *node, const RpIdentity *me, const StringInfoData *reply);

#endif /* RP_GOSSIP_REGAIN_H */
