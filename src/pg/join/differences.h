/*
 * differences.h
 *	  Makes the tables that this database has already like those of the sponsor.
 */
#ifndef RP_JOIN_DIFFERENCES_H
#define RP_JOIN_DIFFERENCES_H

#include "transfer/donor_session.h"

/*
 * Bring all replicated tables to the sponsor's snapshot. ERROR unless the schema here is that of
 * the sponsor. Calls rp_join_write_begin() and rp_join_write_commit() itself.
 */
void rp_join_differences_copy(RpJoin *join);

#endif /* RP_JOIN_DIFFERENCES_H */
