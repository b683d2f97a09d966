/*
 * lent_rights.h
 *	  Keeps code from escaping a restriction because we run it as RP_PUBLIC_ONLY.
 */
#ifndef RP_GUARD_LENT_RIGHTS_H
#define RP_GUARD_LENT_RIGHTS_H

#include "postgres.h"

#include "catalog/objectaccess.h"
#include "executor/execdesc.h"

#include "support/utility_call.h"

/* Raise an ERROR if the current user is RP_PUBLIC_ONLY, and must not use these relations. */
void rp_lent_rights_guard(const List *range_table);
/* Call this after ExecutorStart. */
void rp_lent_rights_started(QueryDesc *query);
/* Raise an ERROR if RP_PUBLIC_ONLY and another user would share this query. */
void rp_lent_rights_run(const QueryDesc *query);
/* Object access hook: raise an ERROR if RP_PUBLIC_ONLY asks about its memberships or privileges. */
void rp_lent_rights_access(ObjectAccessType access, Oid class_id, Oid object, int sub_id,
						   void *arg);
/* Step of the ProcessUtility hook: refuse TRUNCATE and DO for such code. */
void rp_lent_rights_utility(RpUtilityCall *call);

#endif /* RP_GUARD_LENT_RIGHTS_H */
