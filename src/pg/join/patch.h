/*
 * patch.h
 *	  Brings tables that were copied from other donors to the state in the sponsor's snapshot.
 */
#ifndef RP_JOIN_PATCH_H
#define RP_JOIN_PATCH_H

#include "postgres.h"

#include "transfer/donor_session.h"

/*
 * Patch all tables that were copied from other donors. Returns false if some of them must be copied
 * from the sponsor instead.
 */
bool rp_join_patch(RpJoin *join);

#endif /* RP_JOIN_PATCH_H */
