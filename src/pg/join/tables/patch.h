/*
 * patch.h
 *	  Brings tables that were copied from other donors to the state in the sponsor's snapshot.
 */
#ifndef RP_JOIN_TABLES_PATCH_H
#define RP_JOIN_TABLES_PATCH_H

#include "postgres.h"

#include "transfer/donor_session.h"

/*
 * Bring each table that was copied from another donor to its state in the sponsor's snapshot, by
 * replacing the rows that have changed in between. Returns false if some tables could not be
 * patched, and must be copied again from the sponsor.
 */
bool rp_join_patch(RpJoin *join);

#endif /* RP_JOIN_TABLES_PATCH_H */
