/*
 * differences.h
 *	  Makes the existing tables of this database equal to those of the sponsor.
 */
#ifndef RP_JOIN_DIFFERENCES_H
#define RP_JOIN_DIFFERENCES_H

#include "transfer/donor_session.h"

/*
 * Make the existing replicated tables equal to those in the sponsor's snapshot, by copying only the
 * differences. Raises an ERROR if the local schema differs from the sponsor's. Returns in a write
 * (write.h), which the caller commits.
 */
void rp_join_differences_copy(RpJoin *join);

#endif /* RP_JOIN_DIFFERENCES_H */
