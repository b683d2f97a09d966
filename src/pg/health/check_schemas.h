/*
 * check_schemas.h
 *	  The health worker compares the schema with that of another member.
 */
#ifndef RP_HEALTH_CHECK_SCHEMAS_H
#define RP_HEALTH_CHECK_SCHEMAS_H

#include "postgres.h"

#include "health/found.h"

/*
 * Do the next step of comparing the local schema with that of another member, if a step is due.
 * Stores the result in shared memory. Returns true if the function should be called again soon.
 * Call this in a transaction of the health worker.
 */
bool rp_schemas_watch(RpNode *node, const RpNodeView *view);

/*
 * Add a finding if the last comparison by rp_schemas_watch() has failed, or found that the schemas
 * differ.
 */
void rp_schemas_find(RpHealthRun *run);

/* Add a finding if rp_schemas_watch() has found other versions (compare/environment.h). */
void rp_environment_find(RpHealthRun *run);

/*
 * Return the slot of the reachable member with the next id, or -1. Relays take no part, and with
 * only_writers, nor do read-only nodes.
 */
int rp_member_to_compare(const RpNodeView *view, bool only_writers);

#endif /* RP_HEALTH_CHECK_SCHEMAS_H */
