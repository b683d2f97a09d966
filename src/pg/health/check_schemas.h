/*
 * check_schemas.h
 *	  The health worker compares the schema with that of another member.
 */
#ifndef RP_HEALTH_CHECK_SCHEMAS_H
#define RP_HEALTH_CHECK_SCHEMAS_H

#include "postgres.h"

#include "health/found.h"

/*
 * Continue the comparison if that is due, and put its result into shared memory. Call in a
 * transaction of the health worker. Return whether it should soon be called again.
 */
bool rp_schemas_watch(RpNode *node, const RpNodeView *view);
/* Report the last result. */
void rp_schemas_find(RpCheckup *checkup);

#endif /* RP_HEALTH_CHECK_SCHEMAS_H */
