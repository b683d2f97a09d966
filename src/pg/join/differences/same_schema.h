/*
 * same_schema.h
 *	  Compares the schema of this database with that of the sponsor.
 */
#ifndef RP_JOIN_DIFFERENCES_SAME_SCHEMA_H
#define RP_JOIN_DIFFERENCES_SAME_SCHEMA_H

#include "transfer/donor_session.h"

/*
 * Return sentences that name the first differences, in join->memory, or NULL if there is none.
 * `there` is the sponsor's answer to P2P_COPY_SCHEMA_FACTS. Call this outside of a transaction.
 */
const char *rp_join_schema_difference(RpJoin *join, const RpJoinRows *there);

#endif /* RP_JOIN_DIFFERENCES_SAME_SCHEMA_H */
