/*
 * patch.h
 *	  Brings tables that were copied from other donors to the state in the sponsor's snapshot.
 */
#ifndef RP_JOIN_PATCH_H
#define RP_JOIN_PATCH_H

#include "postgres.h"

#include "transfer/donor_session.h"

/*
 * Do that for all such tables. Returns false if some of them must be copied from the sponsor
 * instead.
 */
bool rp_join_patch(RpJoin *join);

/*
 * Replace the rows whose keys have changed after a vector by those of the sponsor. Returns false if
 * the changes cannot be described by keys. key: as in RpJoinTable. Adds the number of replaced keys
 * to *rows. In a write.
 */
bool rp_join_rows_replace(RpJoin *join, const P2pVector *after, const char *key, Relation rel,
						  uint64 *rows);

#endif /* RP_JOIN_PATCH_H */
