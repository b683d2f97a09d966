/*
 * same_schema.h
 *	  Compares the schema of this database with that of the sponsor.
 */
#ifndef RP_JOIN_DIFFERENCES_SAME_SCHEMA_H
#define RP_JOIN_DIFFERENCES_SAME_SCHEMA_H

#include "schema/facts/objects.h"
#include "transfer/donor_session.h"

typedef struct RpDifferingObject
{
	const RpSchemaObject *object; /* NULL if only the sponsor has it */
	bool is_there;                /* the sponsor has it */
	const char *sentence;
} RpDifferingObject;

/*
 * Return sentences that name the first differences, in join->memory, or NULL if there is none.
 * `there` is the sponsor's answer to P2P_COPY_SCHEMA_FACTS. Call this outside of a transaction.
 */
const char *rp_join_schema_difference(RpJoin *join, const RpJoinRows *there);
/* Likewise, but return up to `limit` differences, as RpDifferingObject *. */
List *rp_join_schema_differences(RpJoin *join, const RpJoinRows *there, int limit);

#endif /* RP_JOIN_DIFFERENCES_SAME_SCHEMA_H */
