/*
 * guard.h
 *	  Keeps clients out of the tables that are being copied.
 */
#ifndef RP_JOIN_SCHEMA_GUARD_H
#define RP_JOIN_SCHEMA_GUARD_H

#include "postgres.h"

#include "nodes/pg_list.h"

#include "node/shmem.h"
#include "support/utility_call.h"

/*
 * Let the next utility statement of this process change the schema during a join, which
 * rp_join_guard_utility() otherwise allows only for superusers. replay.c uses this to run a schema
 * change of the group as any role.
 */
void rp_join_guard_pass_next(void);

/* Raise an ERROR if a query or COPY command uses a table that a join is still copying. */
void rp_join_guard_tables(List *range_table);
/* Likewise in the planner, which shows values of the statistics to the operators of users. */
void rp_join_guard_planned(const RangeTblEntry *entry);

/* Step for every utility statement: during a join, refuse schema changes by non-superusers. */
void rp_join_guard_utility(RpUtilityCall *call);
/* Step for TRUNCATE: refuse a table that a join is still copying. */
void rp_join_guard_truncate_utility(RpUtilityCall *call);

/* Return whether a join can create or fill a relation. */
bool rp_join_concerns(Oid relation);
/* Return whether this process can see tables that a join has emptied, or filled only in part. */
bool rp_join_has_partial_rows(void);
/* Return whether the incomplete schema of a join forbids all writes by code of users. */
bool rp_join_forbids_writes(void);

/* Keep all clients out of a table until the copy is complete. In a write. */
void rp_join_guard_table(Oid relid);
/* Likewise for all relations outside schema replp2p, but let superusers in. */
void rp_join_guard_all(void);

/* Return a text that changes with the memberships and attributes of the roles. In a write. */
char *rp_join_rights_fingerprint(void);
/* Call rp_join_guard_all() if that text has changed. */
void rp_join_guard_rights(const char *before);

/* If tables are guarded, refuse all earlier snapshots. Call when the last transaction begins. */
void rp_join_guard_snapshots(void);

#endif /* RP_JOIN_SCHEMA_GUARD_H */
