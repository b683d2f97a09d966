/*
 * differences.h
 *	  Makes the existing tables of this database equal to those of the sponsor.
 */
#ifndef RP_JOIN_DIFFERENCES_DIFFERENCES_H
#define RP_JOIN_DIFFERENCES_DIFFERENCES_H

#include "transfer/donor_session.h"

/*
 * Make the roles, the schema and the tables equal to those of the sponsor. This leaves the last
 * write of the join open. Returns the RpJoinStatement * for the materialized views that are still
 * empty.
 */
List *rp_join_differences_copy(RpJoin *join);
/* Do the same for these RpJoinTable * of a node that rewinds, and has the schema. In a write. */
List *rp_join_changes_copy(RpJoin *join, List *tables);

#endif /* RP_JOIN_DIFFERENCES_DIFFERENCES_H */
