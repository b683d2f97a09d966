/*
 * pinned_name.h
 *	  The name of a relation, for a statement that we build from its OID.
 */
#ifndef RP_QUERY_PINNED_NAME_H
#define RP_QUERY_PINNED_NAME_H

#include "postgres.h"

#include "catalog/objectaccess.h"
#include "storage/lock.h"

#include "support/utility_call.h"

/* Let a relation keep its qualified name until the transaction ends. Returns false if it is gone.
 */
bool rp_name_pin(Oid relation);
/* Pin the name of a relation, and return it, qualified and quoted. ERROR if it is gone. */
char *rp_pinned_name(Oid relation);
/* Find a relation without locking it, and add its pinned schema to the name. ERROR if none. */
Oid rp_name_qualify(RangeVar *name);
/* Step for COPY FROM and TRUNCATE: qualify their tables, so the server finds those we check. */
void rp_targets_qualify_utility(RpUtilityCall *call);
/* Let ALTER SCHEMA and DROP SCHEMA wait for the pins. Called from the object access hook. */
void rp_pinned_names_access(ObjectAccessType access, Oid class_id, Oid object_id, int sub_id,
							void *arg);

/* Return whether a lock is that on the name of a schema. */
bool rp_lock_is_pin(const LOCKTAG *tag);

#endif /* RP_QUERY_PINNED_NAME_H */
